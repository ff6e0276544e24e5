import HTTP
import Testing

@testable import Main

@Suite("Checks of `doctor`") struct DoctorTests {
  @Test("default ports in Linux's ephemeral range get advice to reserve them, unless they are reserved")
  func ports() {
    let open = LocalHealth.ephemeralPorts("32768\t60999\n", "\n")
    #expect(open.isOK && open.remedy?.hasSuffix("=55555,55568") == true)
    #expect(LocalHealth.ephemeralPorts("32768\t60999\n", "7946-7947,55555-55568\n").isOK)
    #expect(LocalHealth.ephemeralPorts("60000 61000", "").isOK)
    #expect(LocalHealth.ephemeralPorts("", "").isOK)
    #expect(LocalHealth.ephemeralPorts("1024 65535", "55555").remedy?.hasSuffix("=55555,7946,7947,55568") == true)
  }

  @Test("a low open file limit, low memory and a nearly full disk fail their checks")
  func limits() {
    #expect(LocalHealth.openFiles(1_024).remedy == "ulimit -n 65536" && LocalHealth.openFiles(65_536).isOK)
    #expect(!LocalHealth.memory(100 << 20).isOK && LocalHealth.memory(2 << 30).isOK)
    #expect(!LocalHealth.disk("d", free: 5 << 20).isOK && LocalHealth.disk("d", free: 5 << 30).isOK)
  }

  @Test("clock skew is reported, and a coordinator that is not ready is reported with its own message")
  func cluster() {
    let date = String(decoding: HTTPDate.bytes(unixSeconds: 1_000_000), as: UTF8.self)
    #expect(ClusterHealth.clock(date, now: 1_000_002)?.isOK == true)
    #expect(ClusterHealth.clock(date, now: 1_000_090)?.text.hasPrefix("90 s offset") == true)
    #expect(ClusterHealth.clock(nil, now: 0) == nil)
    let full = ClusterHealth.ready("http://c", 503, Array(#"{"detail":"free some room"}"#.utf8))
    #expect(!full.isOK && full.remedy == "free some room")
  }

  @Test("each check is printed as a row, with its fix on the next row")
  func text() {
    let text = DoctorCommand.text([.ok("a", "fine"), .failed("b", "not", "do this")])
    #expect(text.contains("✓  a  fine\n") && text.contains("✗  b  not\n") && text.contains("→ do this\n"))
    #expect(DoctorCommand.json([.failed("b", "not", "do")]).hasPrefix(#"{"ok":false,"checks":[{"name":"b","ok":false"#))
  }
}
