import Swim
import Testing

@Suite("alternative MessagePack encodings")
struct LiberalReadingTests {
  private func ping(_ hex: String) -> Ping? {
    let contents = Packet.decode([UInt8](hex: "00" + hex))
    guard contents.errors.isEmpty, case .ping(let ping)? = contents.messages.first else { return nil }
    return ping
  }

  @Test(
    "equivalent encodings of a ping decode to the same value",
    arguments: [
      "82a44e6f6465a161a55365714e6f07",
      // Keys in reverse order; an unknown key whose value is a map; trailing bytes.
      "82a55365714e6f07a44e6f6465a161",
      "83a17881a179cb0000000000000000a44e6f6465a161a55365714e6f07",
      "82a44e6f6465a161a55365714e6f07ffff",
      // Strings and keys as str8, str16 and bin8; signed and unsigned integers of 8 to 64 bits.
      "82d9044e6f6465d90161c4055365714e6fcc07",
      "82da00044e6f6465da000161a55365714e6fcd0007",
      "82a44e6f6465c40161a55365714e6fce00000007",
      "82a44e6f6465c5000161a55365714e6fcf0000000000000007",
      "82a44e6f6465db0000000161a55365714e6fd007",
      "82a44e6f6465a161a55365714e6fd30000000000000007",
      // A map16; an array with the fields in declaration order; optional fields as nil.
      "de0002a44e6f6465a161a55365714e6f07",
      "9207a161",
      "85a44e6f6465a161a55365714e6f07aa536f7572636541646472c0aa536f757263654e6f6465c0aa536f75726365506f7274c0",
    ])
  func forms(_ hex: String) { #expect(ping(hex) == Ping(sequence: 7, node: "a")) }

  @Test("missing and nil fields decode as zero values")
  func missing() {
    #expect(ping("80") == Ping(sequence: 0, node: ""))
    #expect(ping("81a44e6f6465c0") == Ping(sequence: 0, node: ""))
  }

  @Test("the protocol version vector may be raw, bin or an array of small integers")
  func vectorForms() {
    for form in ["a6010502000000", "c406010502000000", "96010502000000", "dc0006010502000000"] {
      let contents = Packet.decode([UInt8](hex: "0482a441646472a47f000001a356736e" + form))
      guard case .alive(let claim)? = contents.messages.first else {
        Issue.record("\(form): \(contents.errors)")
        continue
      }
      #expect(claim.versions == .memberlistDefault)
    }
  }

  @Test("a flag may be encoded as a bool, an integer or nil")
  func others() {
    for (form, flag) in [("c3", true), ("01", true), ("c2", false), ("00", false), ("c0", false)] {
      let contents = Packet.decode([UInt8](hex: "0182a44e61636b" + form + "a6546172676574a47f000001"))
      guard case .indirectPing(let request)? = contents.messages.first else {
        Issue.record("\(contents.errors)")
        continue
      }
      #expect(request.wantsNack == flag)
    }
  }

  @Test("an IPv4-mapped IPv6 address differs from the IPv4 address, and IPv6 addresses print in compressed form")
  func mapped() {
    let mapped = Swim.Address(ipBytes: [UInt8](hex: "00000000000000000000ffff7f000001"), port: 1)
    #expect(mapped != Swim.Address(version4: 0x7f00_0001, port: 1))
    #expect(mapped?.description == "[::ffff:7f00:1]:1")
    #expect(
      Swim.Address(ipBytes: [UInt8](hex: "20010db8000000000000000000000001"), port: 80)?.description
        == "[2001:db8::1]:80")
    #expect(Swim.Address(ipBytes: Array(repeating: 0, count: 16), port: 0)?.description == "[::]:0")
    #expect(Swim.Address(ipBytes: [1, 2, 3], port: 1) == nil)
  }
}
