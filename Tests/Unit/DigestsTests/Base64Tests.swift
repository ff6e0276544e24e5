import Clockwork
import Digests
import Testing

struct Base64Tests {
  @Test(
    "the test vectors of RFC 4648, section 10",
    arguments: [("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="), ("fooba", "Zm9vYmE=")])
  func vectors(plain: String, encoded: String) {
    #expect(Base64.encode(Array(plain.utf8)) == encoded)
    #expect(Base64.decode(encoded) == Array(plain.utf8))
  }

  @Test(
    "only the canonical form is decoded",
    arguments: ["Zg", "Zh==", "Z===", "====", "Zg=a", "=Zg=", "Zg==Zg==", "    Zm9v", "Zm9v\n\n\n\n", "Zm-_", "Zmé"])
  func strict(text: String) { #expect(Base64.decode(text) == nil) }

  @Test("input that spans several chunks survives a round trip")
  func large() {
    var random = SplitMix64(seed: 1)
    let bytes = (0..<(12 << 16) + 1).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    let isSame = Base64.decode(Base64.encode(bytes)) == bytes
    #expect(isSame)
  }
}
