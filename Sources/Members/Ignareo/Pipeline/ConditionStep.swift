internal import Fetch
internal import Flow
internal import JSON
internal import Net
internal import Pagination

/// A page-processing step that implements the `ok_if` argument. It fails the task if the response's JSON does not meet
/// the user's condition for success.
struct ConditionStep: PageStep {
  /// How much of the body the failure includes. This is more than for other errors, because the condition may be wrong
  /// and the user may have paid for the response.
  private static let maxResponseTextBytes = 64 << 10

  let condition: SuccessCondition
  /// How the task continues after this response (by pagination or by crawling links), if at all.
  let follower: FetchPlan.Follower?

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let response = page.response
    // A status that marks the end of a listing, or an acceptable removal of the page, is exempt from the condition.
    if case .pages(let paginator) = follower, paginator.isPastEnd(status: response.status) { return }
    if page.request.acceptsRemoval, CachedResponse.isMissing(status: response.status) { return }
    let json = try page.json()
    guard let cause = condition.failure(of: try? json.get()) else { return }
    let text = try page.jsonText() ?? []
    var failure = TaskFailure(
      .assertion, "\(cause): '\(PageText.excerpt(of: text))' (\(page.request.summary))", isRetryable: false,
      mayHaveTakenEffect: true)
    failure.answer = TaskFailure.Answer(url: response.url, status: response.status)
    failure.responseText = String(decoding: text.prefix(Self.maxResponseTextBytes), as: UTF8.self)
    throw failure
  }
}
