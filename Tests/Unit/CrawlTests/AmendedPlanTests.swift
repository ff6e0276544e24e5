import Crawl
import JSON
import Testing

@Suite struct AmendedPlanTests {
  private func kind(_ url: String, _ step: String, options: String = #""amended":true"#) throws -> CrawlStep.Kind? {
    let text = #"{"crawl":1,"year":2026,"sites":[],"within":["http://h/a/"],"exclude":["old"],"depth":2,\#(options)}"#
    let plan = try #require(CrawlPlan(json: JSONValue.parse(text)))
    return try plan.kind(of: #require(CrawlStep(json: JSONValue.parse(step))), at: #require(CrawlURL(url)))
  }

  @Test func queuedTasksObeyTheNewFilters() throws {
    #expect(try kind("http://h/a/new", #"["page",1,2]"#) == .page)
    #expect(try kind("http://h/a/new", #"["page",1,3]"#) == nil)
    #expect(try kind("http://h/a/old", #"["page",1,1]"#) == nil)
    #expect(try kind("http://h/b", #"["page",1,1]"#) == nil)
    #expect(try kind("http://h/b", #"["page",1,1]"#, options: #""amended":true,"check_external":true"#) == .external)
  }

  @Test func startURLsAndUnchangedCrawlsAreNotChecked() throws {
    #expect(try kind("http://h/a/old", #"["start",1,0]"#) == .start)
    #expect(try kind("http://h/a/old", #"["page",1,1]"#, options: #""amended":false"#) == .page)
  }
}
