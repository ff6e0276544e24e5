internal import Clockwork
internal import Gate
internal import JSON
internal import Messages

/// A JSON line from a process that sends HTTP requests itself, such as a worker. Before each request, the process asks
/// the node's rate limiter for a permit, and afterward it reports the outcome. The process chooses the permit numbers.
enum PermitMessage: Sendable {
  /// A permit request, such as `{"id":"17","permit":5,"host":"shop.example","limit":{"auto":true}}`. Without `host`, it
  /// asks for the ID of the task's batch instead.
  case ask(permit: Int, task: Int?, PermitRequest?)
  /// The outcome of a permitted request:
  /// `{"outcome":5,"response":{"status":200},"latency_ms":12}` or `{"outcome":5,"failure":"timeout"}`. `pause` is how
  /// long the host asked clients to wait.
  case outcome(permit: Int, HostOutcome, pause: Duration?)
  /// A malformed permit request, with the error message. It must be refused explicitly, because its sender waits for a
  /// reply.
  case invalid(permit: Int, String)

  /// Returns nil if the line is neither a permit request nor an outcome.
  init?(_ line: JSONValue, now: @autoclosure () -> Timestamp) {
    if let permit = line["outcome"]?.int {
      self = Self.outcome(of: permit, line, now: now())
    } else if let permit = line["permit"]?.int {
      self = Self.ask(for: permit, line)
    } else {
      return nil
    }
  }

  private static func ask(for permit: Int, _ line: JSONValue) -> PermitMessage {
    func field(_ name: String) -> JSONValue? { line[name].flatMap { $0.isNull ? nil : $0 } }
    let id = field("id")
    let task = id?.string.flatMap { Int($0) }
    guard id == nil || task != nil else { return .invalid(permit: permit, "id must be the task's id as a string") }
    guard let host = field("host") else { return .ask(permit: permit, task: task, nil) }
    guard let name = host.string, !name.isEmpty else { return .invalid(permit: permit, "host must be a host name") }
    var request = PermitRequest(host: TaskKey(host: name.lowercased()))
    do throws(TaskLimitError) {
      if let limit = field("limit") { request.limit = try TaskLimit(json: limit) }
    } catch {
      return .invalid(permit: permit, error.message)
    }
    request.resource = field("resource").map { TaskKey($0.bytes).hash } ?? 0
    request.timeoutSeconds = Float(min(max(0, field("timeout_s")?.double ?? 0), TaskLimits.maxTimeoutSeconds))
    request.wantsNotice = field("notice")?.bool == true
    return .ask(permit: permit, task: task, request)
  }

  private static func outcome(of permit: Int, _ line: JSONValue, now: Timestamp) -> PermitMessage {
    guard let response = line["response"].flatMap(ReportedResponse.init) else {
      switch line["failure"]?.string {
      case "connect": return .outcome(permit: permit, .connectionFailed, pause: nil)
      case "timeout": return .outcome(permit: permit, .timedOut, pause: nil)
      default: return .outcome(permit: permit, .abandoned, pause: nil)
      }
    }
    // Only some statuses can ask for a pause. A response that signals a rate limit is reported as a 429, whatever its
    // actual status.
    let advice = RetryAdvice.pausingStatuses.contains(response.status) ? response.advice(at: now) : nil
    let seconds = min(max(0, (line["latency_ms"]?.double ?? 0) / 1e3), TaskLimits.maxTimeoutSeconds)
    let outcome = HostOutcome.response(
      status: advice?.isRateLimit == true ? 429 : response.status, latency: Duration(secondsClamped: seconds),
      quotas: Quota.all(in: response.headers, now: now))
    return .outcome(permit: permit, outcome, pause: advice?.delay)
  }
}

/// The HTTP request that a permit is for.
struct PermitRequest: Sendable {
  let host: TaskKey
  /// The limit that the process asks for. It is empty if the process sets no limit.
  var limit = TaskLimit()
  /// A hash that identifies the URL, so that one broken page is not mistaken for an outage of the host.
  var resource: UInt64 = 0
  /// The request's timeout, or 0 if unknown.
  var timeoutSeconds: Float = 0
  /// Whether the process understands `PermitReply.held`. A process that does not would mistake that reply for a grant.
  var wantsNotice = false
}
