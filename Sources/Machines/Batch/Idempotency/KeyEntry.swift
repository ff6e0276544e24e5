/// The record of one addition (a request that added tasks or items) that had an idempotency key. It has a fixed size,
/// however long the key is.
package struct KeyEntry: Sendable, Equatable {
  /// The first 128 bits of a SHA-256 digest, which identify a key together with its owner and its scope.
  package struct Hash: Sendable, Hashable {
    package let high: UInt64
    package let low: UInt64

    package init(high: UInt64, low: UInt64) {
      self.high = high
      self.low = low
    }

    package init(sha256 digest: [UInt8]) {
      var reader = RecordReader(digest[...])
      high = reader.uint64()
      low = reader.uint64()
    }
  }

  /// No task has this index.
  private static let noReceipt = UInt32.max

  package let hash: Hash
  /// The `fingerprint` of the request's digest.
  package let fingerprint: UInt64
  let firstIndex: UInt32
  private let duplicates: UInt32

  package init(_ hash: Hash, fingerprint: UInt64, receipt: TaskReceipt?) {
    self.hash = hash
    self.fingerprint = fingerprint
    firstIndex = receipt.map { UInt32(clamping: $0.first) } ?? Self.noReceipt
    duplicates = UInt32(clamping: receipt?.duplicates ?? 0)
  }

  package var receipt: TaskReceipt? {
    firstIndex == Self.noReceipt ? nil : TaskReceipt(first: Int(firstIndex), duplicates: Int(duplicates))
  }
}

extension BatchManifest.Digest {
  /// The 64 bits by which a repeated request is compared with the first. Key logs store them.
  package var fingerprint: UInt64 { first ^ second }
}
