package import Messages

/// The code that clients have uploaded for a running batch's tasks and that is durable in the journal, keyed by its
/// SHA-256 hash.
package struct BatchCode: Sendable {
  private var stored: [String: ShippedCode] = [:]
  package private(set) var byteCount = 0

  package init() {}

  package var isEmpty: Bool { stored.isEmpty }

  package subscript(hash: String) -> ShippedCode? { stored[hash] }

  package func hasCapacity(forBytes bytes: Int) -> Bool {
    stored.count < ShippedCode.batchLimit.count && byteCount + bytes <= ShippedCode.batchLimit.bytes
  }

  mutating func insert(_ code: ShippedCode) {
    if stored.updateValue(code, forKey: code.hash) == nil { byteCount += code.bytes.count }
  }
}
