package import Clockwork
import JSON

/// The webhooks, pools and dead letters of which another coordinator may have sent or used more than the journal says.
///
/// IDs grow with time, so the newest one stands for all that existed when the doubt arose.
package struct DataDoubt: Sendable, Equatable {
  /// Webhooks of the batches up to this one are held.
  package var lastBatch: UUIDv7?
  /// No new batch takes from the pools up to this one.
  package var lastPool: UUIDv7?
  /// A retry warns of the dead letters of the segments up to this one.
  package var lastSegment: UUIDv7?

  package init(lastBatch: UUIDv7? = nil, lastPool: UUIDv7? = nil, lastSegment: UUIDv7? = nil) {
    self.lastBatch = lastBatch
    self.lastPool = lastPool
    self.lastSegment = lastSegment
  }

  package func covers(batch: UUIDv7) -> Bool { lastBatch.map { batch <= $0 } ?? false }
  package func covers(pool: UUIDv7) -> Bool { lastPool.map { pool <= $0 } ?? false }
  package func covers(segment: UUIDv7) -> Bool { lastSegment.map { segment <= $0 } ?? false }

  mutating func widen(to other: DataDoubt) {
    if let batch = other.lastBatch, !covers(batch: batch) { lastBatch = batch }
    if let pool = other.lastPool, !covers(pool: pool) { lastPool = pool }
    if let segment = other.lastSegment, !covers(segment: segment) { lastSegment = segment }
  }

  init(term: JSONValue) {
    lastBatch = term["webhooks_in_doubt"]?.string.flatMap { UUIDv7($0) }
    lastPool = term["pools_in_doubt"]?.string.flatMap { UUIDv7($0) }
    lastSegment = term["dead_letters_in_doubt"]?.string.flatMap { UUIDv7($0) }
  }

  func write(into term: inout JSONWriter) {
    term.member("webhooks_in_doubt", ifPresent: lastBatch?.text)
    term.member("pools_in_doubt", ifPresent: lastPool?.text)
    term.member("dead_letters_in_doubt", ifPresent: lastSegment?.text)
  }
}
