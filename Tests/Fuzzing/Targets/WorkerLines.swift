import Clockwork
import Gate
import JSON
import Messages

/// Fuzzes the parsing of the output lines of a worker (a subprocess that runs tasks for a node). Parsed values must be
/// valid and bounded in size, a requested pause must not exceed an hour, and a line that is truncated in the middle of
/// its JSON must never count as a successful result.
func fuzzWorkerLines(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let now = Timestamp(milliseconds: 1_709_251_200_000)
  for line in input(start, count).split(separator: 0x0a) {
    let message = WorkerMessage(line, now: now)
    switch message {
    case .response(_, .success(let success)): requireJSON(success.value.bytes)
    case .response(_, .failure(let failure)):
      requirePause(failure.retryAfter)
      if let diagnostics = failure.diagnostics { requireJSON(diagnostics[...]) }
    case .stillRunning(_, let diagnostics): if let diagnostics { requireJSON(diagnostics[...]) }
    case .log(_, let text): require(text.utf8.count <= Limits.workerRawLineBytes + 3, "a log line is not cut")
    case .permit(let message): check(message)
    case .hello, .invalid: break
    }
    if case .response(_, .success) = WorkerMessage(line, isTruncated: true, now: now) { requireJSON(line) }
  }
  return 0
}

private func requireJSON(_ bytes: ArraySlice<UInt8>) { require((try? JSONValue.parse(bytes)) != nil, "not JSON") }

private func requirePause(_ pause: Duration?) {
  require((.zero ... .seconds(3_600)).contains(pause ?? .zero), "a pause is negative or longer than an hour")
}

/// Checks a message about a permit (the node's permission for a worker to send one request to a host) by feeding it to
/// a `HostGate`, which enforces the per-host limits.
private func check(_ message: PermitMessage) {
  var gate = HostGate(leasesExpire: false)
  var effects = [HostGate.Effect]()
  func enter(_ request: PermitRequest) -> Claim {
    let terms = Claim.Terms(limit: request.limit, timeoutSeconds: request.timeoutSeconds)
    let claim = gate.enter(request.host, .request, terms, at: .zero, into: &effects)
    gate.apply(.grant(request.host, elsewhere: SlotUsage(), debt: []), at: .zero, into: &effects)
    gate.start(claim, at: .zero, into: &effects)
    return claim
  }
  switch message {
  case .ask(_, _, nil): break
  case .ask(_, _, let request?):
    let claim = enter(request)
    require(request.timeoutSeconds.isFinite && request.timeoutSeconds >= 0, "a timeout is not a time")
    require(request.limit.ratePerSecond != nil || effects.contains(.resume(claim)), "a first request has to wait")
  case .outcome(_, let outcome, let pause):
    requirePause(pause)
    let claim = enter(PermitRequest(host: TaskKey(host: "a"), limit: TaskLimit(isAuto: true)))
    gate.leave(claim, outcome, at: .zero, into: &effects)
  case .invalid(let permit, let reason):
    let reply = PermitReply.refused(reason).line(for: permit)
    require(reply.firstIndex(of: 0x0a) == reply.count - 1, "a reply is not one line")
    require((try? JSONValue.parse(reply))?["permit"]?.int == permit, "a reply names another permit")
  }
}
