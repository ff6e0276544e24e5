internal import Fetch
internal import JSON
internal import Messages

/// Warns of a write that an API has refused with a successful status, as Slack's does.
enum ErrorInBody {
  private static let examinedBytes = 4_096
  private static let signs: [(name: String, value: String)] = [
    ("ok", "false"), ("success", "false"), ("status", "\"error\""),
  ]

  @inline(never)
  static func check(_ body: [UInt8], of request: FetchRequest, _ attempt: TaskRun.Shared) {
    guard body.count <= examinedBytes, body.first == UInt8(ascii: "{"), let document = try? JSONValue.parse(body),
      let sign = signs.first(where: { document[$0.name]?.text == $0.value })
    else { return }
    // The rest of the body may hold credentials, and every reader of the batch sees a warning.
    let text = "\"\(sign.name)\":\(sign.value)"
    attempt.warn(.errorInBody, "\(request.summary) got a successful status, but its response has \(text)")
  }
}
