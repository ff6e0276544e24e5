package import Clockwork
import JSON

/// Marks the data that is in doubt because another coordinator may have run on a copy of the journal. That coordinator
/// may have sent webhooks, used items of pools (shared lists of values that tasks draw from) or retried failed tasks
/// without this journal recording it.
///
/// IDs increase with time, so each property holds the newest ID that existed when the doubt arose, and covers all older
/// IDs too.
package struct DataDoubt: Sendable, Equatable {
  /// Webhooks are held back for batches with IDs up to and including this one.
  package var lastBatch: UUIDv7?
  /// New batches cannot take items from pools with IDs up to and including this one.
  package var lastPool: UUIDv7?
  /// A retry of dead letters needs confirmation if they belong to a segment (one of the batches that make up a queue)
  /// with an ID up to and including this one.
  package var lastSegment: UUIDv7?
  /// The same holds for the non-repeatable tasks of other batches with IDs up to and including this one.
  package var lastRetrySource: UUIDv7?

  package init(
    lastBatch: UUIDv7? = nil, lastPool: UUIDv7? = nil, lastSegment: UUIDv7? = nil, lastRetrySource: UUIDv7? = nil
  ) {
    self.lastBatch = lastBatch
    self.lastPool = lastPool
    self.lastSegment = lastSegment
    self.lastRetrySource = lastRetrySource
  }

  package func covers(batch: UUIDv7) -> Bool { lastBatch.map { batch <= $0 } ?? false }
  package func covers(pool: UUIDv7) -> Bool { lastPool.map { pool <= $0 } ?? false }
  package func covers(segment: UUIDv7) -> Bool { lastSegment.map { segment <= $0 } ?? false }
  package func covers(retriesOf batch: UUIDv7) -> Bool { lastRetrySource.map { batch <= $0 } ?? false }

  /// Extends this doubt to also cover everything that `other` covers.
  mutating func widen(to other: DataDoubt) {
    if let batch = other.lastBatch, !covers(batch: batch) { lastBatch = batch }
    if let pool = other.lastPool, !covers(pool: pool) { lastPool = pool }
    if let segment = other.lastSegment, !covers(segment: segment) { lastSegment = segment }
    if let batch = other.lastRetrySource, !covers(retriesOf: batch) { lastRetrySource = batch }
  }

  /// Reads the IDs from the JSON form of a `JournalTerm`, the record that a coordinator process saves when it takes
  /// ownership of a journal.
  init(term: JSONValue) {
    lastBatch = term["webhooks_in_doubt"]?.string.flatMap { UUIDv7($0) }
    lastPool = term["pools_in_doubt"]?.string.flatMap { UUIDv7($0) }
    lastSegment = term["dead_letters_in_doubt"]?.string.flatMap { UUIDv7($0) }
    lastRetrySource = term["retries_in_doubt"]?.string.flatMap { UUIDv7($0) }
  }

  func write(into term: inout JSONWriter) {
    term.member("webhooks_in_doubt", ifPresent: lastBatch?.text)
    term.member("pools_in_doubt", ifPresent: lastPool?.text)
    term.member("dead_letters_in_doubt", ifPresent: lastSegment?.text)
    term.member("retries_in_doubt", ifPresent: lastRetrySource?.text)
  }
}
