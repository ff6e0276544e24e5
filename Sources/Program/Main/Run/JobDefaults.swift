import Batch
import Fetch
import JSON
import Messages

/// Adds the defaults of `run` to a task that lacks them: attempts, a limit, and what to keep of a response.
struct JobDefaults {
  private let limit: JSONValue
  private let hasExplicitLimit: Bool
  /// The `want` of a GET or HEAD request, and of any other; nil leaves the default of `http`.
  private let wants: (page: [UInt8]?, other: [UInt8]?)

  init(_ plan: RunPlan) {
    (limit, hasExplicitLimit) = (plan.limit, plan.hasExplicitLimit)
    let (output, summed) = (plan.submit.output, plan.submit.summaryBy.map { [$0] } ?? [])
    if let columns = output.columns {
      let want = Self.want(for: columns + summed)
      wants = (want, want)
    } else {
      // The response to a POST cannot be fetched again, so it is kept.
      wants = (output.format == .lines ? nil : Self.want(for: ["value.bytes"] + summed), nil)
    }
  }

  private static func want(for columns: [String]) -> [UInt8] {
    let names = [
      "": "body", "body": "body", "body_base64": "body", "json": "json", "headers": "headers", "bytes": "bytes",
      "timing_ms": "timing",
    ]
    let used = columns.map { $0.split(separator: ".").map(String.init) }.filter { $0.first == "value" }
    let wanted = Set(used.compactMap { names[$0.dropFirst().first ?? ""] } + ["status"]).sorted()
    return Array("\"want\":[\(wanted.map { "\"\($0)\"" }.joined(separator: ","))],".utf8)
  }

  func apply(to task: TaskOutline, into line: inout [UInt8]) {
    line.append(UInt8(ascii: "{"))
    if !task.hasAttempts { line += "\"attempts\":\(RunPlan.defaultAttempts),".utf8 }
    if !task.hasLimit, !limit.isNull {
      let hasHost = FetchKind(type: task.type) == .http || FetchKind.host(type: task.type, args: task.args) != nil
      // An adaptive limit learns from responses, so tasks without a URL get only one that was asked for.
      if hasHost || hasExplicitLimit {
        if !task.hasKey { line += (hasHost ? "\"key\":\"@host\"," : "\"key\":\"run\",").utf8 }
        line += "\"limit\":".utf8
        line += limit.bytes
        line.append(UInt8(ascii: ","))
      }
    }
    let rest = task.bytes.dropFirst()
    guard FetchKind(type: task.type) == .http, !task.choosesValue, let want = task.isRead ? wants.page : wants.other,
      let args = task.args, args.kind == .object, args["url"] != nil
    else {
      line += rest
      return
    }
    line += rest[...args.bytes.startIndex]
    line += want
    line += rest[(args.bytes.startIndex + 1)...]
  }
}
