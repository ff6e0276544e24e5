import Flags
import Gossip
import HTTP
import JSON
import Testing

@Suite("Member metadata") struct MemberMetaTests {
  @Test("metadata round-trips, including tags and the draining and slow flags")
  func roundTrip() {
    for role in MemberRole.allCases {
      var meta = MemberMeta(role: role, http: Authority(host: "::1", port: 55568))
      #expect(MemberMeta(bytes: meta.bytes) == meta)
      meta.tags = ["zone": "a", "quote\"": "line\nbreak"]
      meta.isDraining = true
      meta.isSlow = true
      #expect(MemberMeta(bytes: meta.bytes) == meta)
    }
    let plain = MemberMeta(role: .node, http: Authority(host: "10.0.0.7", port: 55568), version: "0.1.0")
    #expect(
      String(decoding: plain.bytes, as: UTF8.self)
        == #"{"ignareo":"0.1.0","role":"node","http":"10.0.0.7:55568"}"#)
  }

  @Test(
    "metadata that is not in Ignareo's format decodes as foreign",
    arguments: ["", "hello", "{", "{}", #"{"role":"node"}"#, "\u{ff}\u{82}", #"["ignareo"]"#, #"{"ignareo":1}"#])
  func foreign(_ text: String) {
    #expect(MemberMeta(bytes: Array(text.utf8)) == .foreign)
    #expect(MemberMeta(bytes: [0xff, 0x81, 0xa4]) == .foreign)
  }

  @Test("metadata with an unknown role decodes without a role, and keeps its other fields")
  func unknownRole() {
    let meta = MemberMeta(bytes: Array(#"{"ignareo":"9.0","role":"oracle","http":"h:1","tags":{"a":1,"b":"c"}}"#.utf8))
    #expect(meta.role == nil && meta.version == "9.0" && meta.http?.port == 1 && meta.tags == ["b": "c"])
  }

  @Test("tags that exceed the metadata size limit are a usage error for --tag")
  func tooLong() throws {
    var meta = MemberMeta(role: .node, http: Authority(host: "127.0.0.1", port: 55568))
    try meta.checkFits()
    meta.tags["key"] = String(repeating: "v", count: 500)
    #expect(throws: UsageError.self) { try meta.checkFits() }
    do {
      try meta.checkFits()
    } catch { #expect(error.text.hasPrefix("flag --tag: the tags are ")) }
  }

  @Test("certificate expiry times are included in the metadata only if they fit with the other fields")
  func expiries() {
    var meta = MemberMeta(role: .node, http: nil, isDraining: true)
    meta.expiries = [CertificateExpiry(.member, seconds: 1_838_505_600), CertificateExpiry(.ca, seconds: .max)]
    #expect(MemberMeta(bytes: meta.bytes) == meta)
    meta.tags = ["long": String(repeating: "x", count: 410)]
    let read = MemberMeta(bytes: meta.bytes)
    #expect(read.isDraining && read.tags == meta.tags && read.expiries.isEmpty)
  }
}
