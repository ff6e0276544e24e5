internal import Crawl
internal import Fetch
internal import Net

/// Marks a link as unchecked if its site has refused the request.
struct RefusalStep: PageStep {
  /// The task's own `expect_status`, which overrules the refusals.
  let accepted: ExpectedStatus

  func apply(to page: Page, _ output: inout PageOutput) {
    guard case let status = page.response.status, !accepted.contains(status) else { return }
    output.evidence = LinkEvidence()
    output.evidence?.obstacle = "status \(status)"
  }
}
