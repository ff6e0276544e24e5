import HTTP
import Testing

@testable import Main

@Suite("Checks of `doctor`") struct DoctorTests {
  @Test("default ports in Linux's ephemeral range get advice to reserve them, unless they are reserved")
  func ports() {
    let open = LocalHealth.outgoing("32768\t60999\n", "\n")
    #expect(open.isWell && open.wayOut?.hasSuffix("=55555,55568") == true)
    #expect(LocalHealth.outgoing("32768\t60999\n", "7946-7947,55555-55568\n").isWell)
    #expect(LocalHealth.outgoing("60000 61000", "").isWell)
    #expect(LocalHealth.outgoing("", "").isWell)
    #expect(LocalHealth.outgoing("1024 65535", "55555").wayOut?.hasSuffix("=55555,7946,7947,55568") == true)
  }

  @Test("a low open file limit, low memory and a nearly full disk fail their checks")
  func limits() {
    #expect(LocalHealth.openFiles(1_024).wayOut == "ulimit -n 65536" && LocalHealth.openFiles(65_536).isWell)
    #expect(!LocalHealth.memory(100 << 20).isWell && LocalHealth.memory(2 << 30).isWell)
    #expect(!LocalHealth.disk("d", free: 5 << 20).isWell && LocalHealth.disk("d", free: 5 << 30).isWell)
  }

  @Test("clock skew is reported, and a coordinator that is not ready is reported with its own message")
  func cluster() {
    let date = String(decoding: HTTPDate.bytes(unixSeconds: 1_000_000), as: UTF8.self)
    #expect(ClusterHealth.clock(date, now: 1_000_002)?.isWell == true)
    #expect(ClusterHealth.clock(date, now: 1_000_090)?.text.hasPrefix("90 s offset") == true)
    #expect(ClusterHealth.clock(nil, now: 0) == nil)
    let full = ClusterHealth.ready("http://c", 503, Array(#"{"detail":"free some room"}"#.utf8))
    #expect(!full.isWell && full.wayOut == "free some room")
  }

  @Test("each check is printed as a row, with its fix on the next row")
  func text() {
    let text = DoctorCommand.text([.well("a", "fine"), .ill("b", "not", "do this")])
    #expect(text.contains("✓  a  fine\n") && text.contains("✗  b  not\n") && text.contains("→ do this\n"))
    #expect(DoctorCommand.json([.ill("b", "not", "do")]).hasPrefix(#"{"ok":false,"checks":[{"name":"b","ok":false"#))
  }
}
