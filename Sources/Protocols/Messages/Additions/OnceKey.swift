import JSON

/// A task's `once` text, as 64 bits. Among ten million texts, the chance of any collision is 3 in a million.
///
/// Nodes compute it and journals store it, so the hash function cannot change.
package struct OnceKey: Hashable, Sendable {
  package let hash: UInt64

  package init(hash: UInt64) { self.hash = hash }

  package init(_ text: some Sequence<UInt8>) { hash = TaskKey(text).hash }

  /// Not generic, because another module would run the generic one unspecialized: a crawl hashes every link.
  package init(_ text: [UInt8]) { hash = TaskKey(text).hash }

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

  /// In hexadecimal.
  var text: String { String(hash, radix: 16) }
}
