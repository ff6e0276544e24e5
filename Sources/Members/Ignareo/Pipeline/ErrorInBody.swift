internal import Fetch
internal import JSON
internal import Messages
internal import Pagination

/// Warns of a write that an API has refused with a successful status, as Slack's does.
enum ErrorInBody {
  private static let examinedBytes = 4_096

  @inline(never)
  static func check(_ body: [UInt8], of request: FetchRequest, _ attempt: TaskRun.Shared) {
    guard body.count <= examinedBytes, body.first == UInt8(ascii: "{"), let document = try? JSONValue.parse(body),
      let flag = ErrorPage.failureFlag(in: document)
    else { return }
    // The rest of the body may hold credentials, and every reader of the batch sees a warning.
    attempt.warn(.errorInBody, "\(request.summary) got a successful status, but its response has \(flag)")
  }
}
