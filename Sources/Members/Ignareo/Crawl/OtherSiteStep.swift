internal import Crawl
internal import Fetch
internal import HTTP
internal import Net

/// Judges the status with which another site responds to a link check.
struct OtherSiteStep: PageStep {
  /// The task's own `expect_status`, which overrules the refusals.
  let accepted: ExpectedStatus

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let response = page.response
    guard !accepted.contains(response.status) else { return }
    // An error with `Retry-After` is temporary, and a retry would wait for it.
    guard ExpectedStatus.refusals.contains(response.status) || response.headers.contains("retry-after") else {
      var request = page.request
      request.expected = accepted
      throw FetchFailure.unexpected(response, request)
    }
    output.evidence = LinkEvidence()
    output.evidence?.obstacle = "status \(response.status)"
  }
}
