package import Clockwork
import JSON

/// Where items that came to a pool together are from, in one record with them: so that none of them comes twice.
package enum ItemOrigin: Sendable, Equatable {
  /// A call that had an idempotency key.
  case call(BatchManifest.Addition)
  /// Values or failures among a batch's results, up to this `seq`. Dead letters expire, so they have a worked time.
  case results(of: UUIDv7, through: Int, workedAt: Int64? = nil)

  /// Nil for a call that had no key.
  package init?(_ bytes: ArraySlice<UInt8>) {
    if let addition = BatchManifest.Addition(bytes) {
      self = .call(addition)
    } else if !bytes.isEmpty, let json = try? JSONValue.parse(bytes), let seq = json["through"]?.int,
      let batch = json["results_of"]?.string.flatMap({ UUIDv7($0) })
    {
      self = .results(of: batch, through: seq, workedAt: json["worked_ms"]?.integer(as: Int64.self))
    } else {
      return nil
    }
  }

  package var bytes: [UInt8] {
    switch self {
    case .call(let addition): return addition.bytes
    case .results(let batch, let seq, let workedAt):
      var writer = JSONWriter()
      writer.object {
        $0.member("results_of", batch.text)
        $0.member("through", seq)
        if let workedAt { $0.member("worked_ms", workedAt) }
      }
      return writer.bytes
    }
  }
}
