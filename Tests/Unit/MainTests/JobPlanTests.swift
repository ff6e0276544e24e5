import Coordinator
import Flags
import JSON
import Job
import Tables
import Testing

@testable import Main

@Suite struct JobPlanTests {
  private func scan(_ command: Command, _ line: String, _ environment: [String: String] = [:]) throws -> ScannedFlags {
    try FlagScanner(command.flags).scan(line.split(separator: " ").map(String.init)) { environment[$0] }
  }

  /// Stored jobs and idempotency keys depend on these bytes.
  @Test("a crawl's first task keeps the members and the order of 0.6.0")
  func crawlTask() throws {
    let plan = try CrawlFlags.plan(
      scan(.crawl, "http://a:b@h.example/ http://h.example/x --sitemap --max-pages 7 --arg verify_tls=false --dry-run"))
    #expect(
      plan.submit.source.task?.text == #"{"task":"http","id":"{{url}}","meta":{"depth":0,"referrer":null},"args":{"#
        + #""url":"{{url}}","verify_tls":false,"auth":{"basic":["a","b"]},"crawl":{"more_urls":["http://h.example/x"],"#
        + #""max_pages":7,"sitemap":true}}}"#)
    #expect(plan.submit.source.urls == ["http://h.example/"])
    // The crawl's own --max-pages and --arg are not those of `run`.
    #expect(plan.submit.request.overrides == nil)
  }

  @Test("a crawl of a file of sites has its own defaults, which flags overrule")
  func siteDefaults() throws {
    let sites = try CrawlFlags.plan(scan(.crawl, "/dev/null --dry-run --csv --keep-columns"))
    #expect(sites.stopAfter(isRetry: false) == 0 && sites.job.limit.text == #"{"auto":true,"outage_timeout_s":60}"#)
    #expect(sites.job.summaryField == "value.status" && sites.job.columns?.contains("meta.site") == true)
    #expect(sites.job.listsSites && sites.job.keepsSiteCells)
    let chosen = try CrawlFlags.plan(scan(.crawl, "/dev/null --dry-run --stop-after 3 --limit 2 --columns id --csv"))
    #expect(chosen.stopAfter(isRetry: false) == 3 && chosen.job.limit.text == #"{"concurrency":2}"#)
    #expect(chosen.job.columns == ["id"])
    let site = try CrawlFlags.plan(scan(.crawl, "http://h.example/ --dry-run"))
    #expect(site.stopAfter(isRetry: false) == 50 && site.job.limit.text == #"{"auto":true}"#)
  }

  @Test("a variable disturbs only a job that reads it")
  func unreadVariables() throws {
    let junk = ["IGNAREO_FORMAT": "junk", "IGNAREO_TEMPLATE": "junk", "IGNAREO_NEXT": "junk"]
    #expect(
      try CrawlFlags.plan(scan(.crawl, "http://h.example/", junk)).submit.source.conversionOptions.format == .urls)
    let memory = ["IGNAREO_MEMORY": "junk"]
    #expect(try RunPlan(scan(.runJob, "urls.txt --coordinator h:1", memory)).node == nil)
    let error = #expect(throws: UsageError.self) { try RunPlan(scan(.runJob, "urls.txt", memory)) }
    #expect(error?.text.hasPrefix("IGNAREO_MEMORY: 'junk'") == true)
  }

  @Test("each flag of a job keeps reading or ignoring the environment, as scripts expect", arguments: ["run", "crawl"])
  func ignoredVariables(name: String) throws {
    let ignoring = """
      at cache check-links cookie curl data data-binary each events exclude-fragment first flags-from follow \
      follow-actions form fresh id-column idempotency-header ignore-check internal-only login markdown \
      markdown-from oauth2 offline ok-if only-new public-url read-store repeatable report resend resume \
      retry-failed sha256 skipped store stop-after-failures upload-file url user
      """
    let flags = try Command.named(name).flags
    var names = Set(ignoring.split(separator: " ").map(String.init))
    if name == "crawl" {
      names.formUnion(["keep-columns", "schedule", "cron", "time-zone", "every", "catch-up", "overlap"])
    }
    #expect(flags.filter { ($0.env == .ignored) != names.contains($0.name) }.map(\.name) == [])
  }

  @Test("a queue's add makes its tasks from --url, as a batch's does")
  func queueTemplate() throws {
    guard
      case .add(let plan) = try QueueAction(on: "q", scan(QueueCommand.queue, "q add /dev/null --url http://h/{{1}}"))
    else { throw UsageError("not an addition") }
    #expect(plan.submission.conversionOptions.template?.task["args"]?["url"]?.string == "http://h/{{1}}")
  }
}
