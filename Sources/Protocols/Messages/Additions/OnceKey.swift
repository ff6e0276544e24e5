import JSON

/// A deduplication key: the 64-bit hash of the string in a task's `once` field. A batch accepts only the first task
/// with a given key, so that a crawl, for example, fetches each URL once. With ten million strings, the probability of
/// any collision is 3 in a million.
///
/// Nodes compute the hash and coordinators store it in their journals, so the hash function must not change.
@usableFromInline package struct OnceKey: Hashable, Sendable {
  @usableFromInline package let hash: UInt64

  @inlinable package init(hash: UInt64) { self.hash = hash }

  @inlinable package init(_ text: some Sequence<UInt8>) { self.init(hash: TaskKey(text).hash) }

  @inlinable package static func == (left: OnceKey, right: OnceKey) -> Bool { left.hash == right.hash }

  /// Parses a JSON string of 1 to 16 lowercase hexadecimal digits, which is 3 to 18 bytes with its quotes.
  init?(json: JSONValue) {
    guard json.kind == .string, (3...18).contains(json.bytes.count) else { return nil }
    var hash: UInt64 = 0
    for byte in json.bytes.dropFirst().dropLast() {
      switch byte {
      case UInt8(ascii: "0")...UInt8(ascii: "9"): hash = hash << 4 | UInt64(byte - UInt8(ascii: "0"))
      case UInt8(ascii: "a")...UInt8(ascii: "f"): hash = hash << 4 | UInt64(byte - UInt8(ascii: "a") + 10)
      default: return nil
      }
    }
    self.hash = hash
  }

  func write(into writer: inout JSONWriter) { writer.string(hexadecimal: hash) }
}
