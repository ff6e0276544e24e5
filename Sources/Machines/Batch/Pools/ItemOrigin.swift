package import Clockwork
import JSON

/// The source of a group of items that were added to a pool (a collection of input values from which tasks are built).
/// The origin is committed together with the items, so that no item is added twice.
package enum ItemOrigin: Sendable, Equatable {
  /// A client request that had an idempotency key.
  case call(BatchManifest.Addition)
  /// The values or failures among a batch's results, up to the sequence number `through`.
  ///
  /// `uptime` is when the items were added, in milliseconds on a clock that advances only while a coordinator runs.
  /// It is set only for dead letters (copies of a queue's failed tasks), because they expire.
  case results(of: UUIDv7, through: Int, uptime: Int64? = nil)

  /// Decodes an origin. Returns nil for a request that had no idempotency key.
  package init?(_ bytes: ArraySlice<UInt8>) {
    if let addition = BatchManifest.Addition(bytes) {
      self = .call(addition)
    } else if !bytes.isEmpty, let json = try? JSONValue.parse(bytes), let seq = json["through"]?.int,
      let batch = json["results_of"]?.string.flatMap({ UUIDv7($0) })
    {
      self = .results(of: batch, through: seq, uptime: json["worked_ms"]?.integer(as: Int64.self))
    } else {
      return nil
    }
  }

  package var bytes: [UInt8] {
    switch self {
    case .call(let addition): return addition.bytes
    case .results(let batch, let seq, let uptime):
      var writer = JSONWriter()
      writer.object {
        $0.member("results_of", batch.text)
        $0.member("through", seq)
        if let uptime { $0.member("worked_ms", uptime) }
      }
      return writer.bytes
    }
  }
}
