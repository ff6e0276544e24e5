internal import Fetch
internal import Flow
internal import JSON
internal import Net
internal import Pagination

/// `ok_if`: fails a response that lacks what the user expects of a success.
struct ConditionStep: PageStep {
  /// More than other errors keep, because the condition may be wrong and the response paid for.
  private static let keptBytes = 64 << 10

  let condition: SuccessCondition
  let follower: FetchPlan.Follower?

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let response = page.response
    if case .pages(let paginator) = follower, paginator.isPastEnd(status: response.status) { return }
    if page.request.acceptsRemoval, CachedResponse.isMissing(status: response.status) { return }
    let json = try page.json()
    guard let cause = condition.failure(of: try? json.get()) else { return }
    let text = try page.jsonText() ?? []
    var failure = TaskFailure(
      .assertion, "\(cause): '\(PageText.beginning(of: text))' (\(page.request.summary))", isRetryable: false,
      mayHaveTakenEffect: true)
    failure.answer = TaskFailure.Answer(url: response.url, status: response.status)
    failure.responseText = String(decoding: text.prefix(Self.keptBytes), as: UTF8.self)
    throw failure
  }
}
