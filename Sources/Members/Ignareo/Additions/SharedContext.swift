internal import JSON
internal import Loop

/// A batch's context: a JSON value that one task sets for all later tasks of the batch (see `BatchContext`). Tasks
/// share one instance across shards and event loops, so that the value is decoded only once.
final class SharedContext: Sendable {
  let value: JSONValue
  private let decodings = Lock<[ObjectIdentifier: any Sendable]>([:])

  init(_ value: JSONValue) { self.value = value }

  /// Returns the value decoded as `Decoded`, calling `decode` only once per type. Other event loops block until the
  /// result is ready, instead of repeating the work.
  func decoded<Decoded: Sendable>(_ decode: (JSONValue) -> Decoded) -> Decoded {
    decodings.withLock { decodings in
      let type = ObjectIdentifier(Decoded.self)
      if let cached = decodings[type], let decoded = cached as? Decoded { return decoded }
      let decoded = decode(value)
      decodings[type] = decoded
      return decoded
    }
  }
}
