internal import JSON
internal import Loop

/// A batch's `BatchContext`, which its tasks share across shards and event loops.
final class SharedContext: Sendable {
  let value: JSONValue
  private let decodings = Lock<[ObjectIdentifier: any Sendable]>([:])

  init(_ value: JSONValue) { self.value = value }

  /// Calls `decode` once for each type. Other loops wait for it, instead of repeating the work.
  func decoded<Decoded: Sendable>(_ decode: (JSONValue) -> Decoded) -> Decoded {
    decodings.withLock { decodings in
      let type = ObjectIdentifier(Decoded.self)
      if let known = decodings[type], let decoded = known as? Decoded { return decoded }
      let decoded = decode(value)
      decodings[type] = decoded
      return decoded
    }
  }
}
