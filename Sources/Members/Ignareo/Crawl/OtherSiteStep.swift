internal import Crawl
internal import Fetch
internal import HTTP
internal import Net

/// A page-processing step that evaluates the status with which an external site responds to a link check.
///
/// A status that only refuses the crawler (`ExpectedStatus.refusals`, such as 403 or 429) does not show that the link
/// is dead. It is recorded as an `obstacle` to the check. Any other unexpected status fails the task.
struct OtherSiteStep: PageStep {
  /// The task's own `expect_status`. These statuses count as success, even if they are also refusals.
  let accepted: ExpectedStatus

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let response = page.response
    if response.head.isHTML, let status = response.headers[OtherSiteLayer.firstStatusField].flatMap({ Int($0) }),
      OtherSiteLayer.repeatedStatuses.contains(status)
    {
      output.evidence = LinkEvidence()
      output.evidence?.firstStatus = status
    }
    guard !accepted.contains(response.status) else { return }
    // An error with `Retry-After` is temporary. It does not fail the task, because the retry would have to wait that
    // long.
    guard ExpectedStatus.refusals.contains(response.status) || response.headers.contains("retry-after") else {
      var request = page.request
      request.expected = accepted
      throw FetchFailure.unexpected(response, request)
    }
    output.evidence = LinkEvidence()
    output.evidence?.obstacle = "status \(response.status)"
  }
}
