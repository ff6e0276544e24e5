import Testing

@testable import Coordinator

@Suite struct DashboardFilesTests {
  @Test("assets have the correct content type, and the page itself is not an asset")
  func assets() throws {
    #expect(DashboardFiles.page().starts(with: Array("<!doctype html>".utf8)))
    #expect(DashboardFiles.asset("app.js")?.type == "text/javascript; charset=utf-8")
    #expect(DashboardFiles.asset("style.css")?.type == "text/css; charset=utf-8")
    for name in ["index.html", "", "..", "app", "app.js/", "../Pages.c"] { #expect(DashboardFiles.asset(name) == nil) }
  }

  @Test("a report loads no external resources, and user data cannot break out of its script element")
  func report() {
    let data = #"{"batch":{"name":"</script><img src=x>"}}"#
    let page = String(decoding: DashboardFiles.report(Array(data.utf8)), as: UTF8.self)
    #expect(page.contains(#"{"batch":{"name":"\u003c/script>\u003cimg src=x>"}}"#))
    #expect(page.ranges(of: "</script>").count == 2)
    let lines = page.split(separator: "\n")
    #expect(!lines.contains { $0.hasPrefix("import ") || $0.hasPrefix("export ") || $0.contains("<link") })
    for name in DashboardFiles.reportScripts { #expect(DashboardFiles.asset(name) != nil, "\(name)") }
  }
}
