import Digests
import Testing

struct DigestTests {
  @Test(
    "SHA-1 matches the test vectors of RFC 3174 and known digests at the padding boundaries",
    arguments: [
      ("abc", 1, "a9993e364706816aba3e25717850c26c9cd0d89d"),
      ("abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq", 1, "84983e441c3bd26ebaae4aa1f95129e5e54670f1"),
      ("a", 1_000_000, "34aa973cd4c4daa4f61eeb2bdbad27316534016f"),
      ("01234567", 80, "dea356a2cddd90c7a7ecedc5ebb563934f460452"),
      ("", 1, "da39a3ee5e6b4b0d3255bfef95601890afd80709"),
      ("a", 55, "c1c8bbdc22796e28c0e15163d20899b65621d65a"),
      ("a", 56, "c2db330f6083854c99d4b5bfb6e8f29f201be699"),
      ("a", 64, "0098ba824b5c16427bd7a1122a5a442a25ec644d"),
    ])
  func sha1(_ text: String, _ times: Int, _ digest: String) {
    let bytes = Array(repeatElement(Array(text.utf8), count: times).joined())
    #expect(Digest.hex(Digest.sha1(bytes)) == digest)
  }
}
