import JSON
import Messages

/// A 64-bit hash that identifies a job's rows and requests. Jobs store these on disk, so the hash function must not
/// change.
struct Digest: Hashable, Sendable {
  private(set) var bits: UInt64 = 0

  init() {}
  init(bits: UInt64) { self.bits = bits }
  init(_ bytes: ArraySlice<UInt8>) { bits = bytes.withUnsafeBufferPointer { TaskKey($0).hash } }
  init(_ text: String) { bits = TaskKey(text.utf8).hash }

  init?(json: JSONValue?) {
    guard let bits = json?.string.flatMap({ UInt64($0, radix: 16) }) else { return nil }
    self.bits = bits
  }

  var text: String { String(bits, radix: 16) }

  /// Returns a digest of both values, which depends on their order.
  func appending(_ other: Digest) -> Digest { Digest(bits: TaskKey.mix(TaskKey.mix(bits &+ 1) ^ other.bits)) }

  /// Adds a named member to the hash. The order of insertions does not matter.
  mutating func insert(_ name: ArraySlice<UInt8>, _ value: JSONValue) {
    bits &+= Digest(name).appending(Digest(value.bytes)).bits
  }

  /// Undoes `insert`.
  mutating func remove(_ name: ArraySlice<UInt8>, _ value: JSONValue) {
    bits &-= Digest(name).appending(Digest(value.bytes)).bits
  }

  /// Adds the members that were inserted into another digest.
  mutating func insert(contentsOf other: Digest) { bits &+= other.bits }
}
