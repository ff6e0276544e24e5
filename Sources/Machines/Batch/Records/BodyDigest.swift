/// A streaming 128-bit hash of a request body. It distinguishes different requests that use the same idempotency key.
/// The hash is not cryptographic, because a client that forges a collision only hides its own mistake.
package struct BodyDigest: Equatable {
  /// The digest of the bytes so far, in the form that the journal stores.
  package private(set) var value = BatchManifest.Digest(
    first: 0xcbf2_9ce4_8422_2325, second: 0x9ae1_6a3b_2f90_404f, count: 0)

  package init() {}

  package var text: String { "\(String(value.first, radix: 16))-\(String(value.second, radix: 16))-\(value.count)" }

  package mutating func update(_ bytes: ArraySlice<UInt8>) {
    var first = value.first
    var second = value.second
    let span = bytes.span
    for offset in span.indices {
      let byte = UInt64(span[offset])
      // The first half is 64-bit FNV-1a. The second half is an independent multiply-xorshift hash.
      first = (first ^ byte) &* 0x0000_0100_0000_01b3
      second = (second &+ byte &+ 1) &* 0x9fb2_1c65_1e98_df25
      second ^= second >> 29
    }
    value = BatchManifest.Digest(first: first, second: second, count: value.count + span.count)
  }
}
