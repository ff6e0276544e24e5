internal import JSON
internal import Loop

/// Forwards everything that a worker process prints, except its responses, to the node's log line by line. Lines over
/// the rate limit are dropped, and only their count is logged.
///
/// Guarded by: the thread of the worker pool's loop.
final class WorkerSpeech: @unchecked Sendable {
  private let worker: String
  private let number: Int
  private let loop: EventLoop
  private let log: Log
  private var pid: Int32 = 0
  private var lines = CutLines(limit: Limits.workerLogLineBytes)
  private var allowance: LineAllowance
  private var sumTimer: LoopTimer?
  /// The last line of the process's standard error, which usually explains a crash.
  private(set) var lastLine = ""

  init(_ specification: WorkerSpecification, number: Int, loop: EventLoop, log: Log) {
    worker = specification.name
    (self.number, self.loop, self.log) = (number, loop, log)
    allowance = LineAllowance(linesASecond: specification.limits.logLinesASecond)
  }

  /// Call this when a new child process starts.
  func begin(pid: Int32) {
    self.pid = pid
    lastLine = ""
  }

  /// Logs a chunk of the process's standard error.
  func hear(_ bytes: Span<UInt8>) { lines.take(bytes) { say($0) } }

  /// Call this when the process has exited. Logs any unterminated last line and the count of dropped lines.
  func end() {
    lines.finish { say($0) }
    sayLeftOut()
  }

  private func say(_ line: String) {
    lastLine = line
    guard mayLog() else { return }
    log.relay("worker_says", ["worker": worker, "number": "\(number)", "pid": "\(pid)", "line": line])
  }

  /// Logs a line that one task has printed, with the task's batch and index if known.
  func relay(_ line: String, of call: WorkerCall) {
    guard let (batch, index) = call.origin else { return say(line) }
    guard mayLog() else { return }
    log.relay(
      "worker_says",
      ["worker": worker, "number": "\(number)", "pid": "\(pid)", "batch": batch, "task": "\(index)", "line": line])
  }

  func relayTraceback(of failure: TaskFailure, of call: WorkerCall) {
    guard let json = failure.diagnostics, let text = JSONValue(trusted: json[...])["traceback"]?.string else { return }
    for line in text.split(separator: "\n") { relay(call.masked(String(line)), of: call) }
  }

  /// Warns about a line of standard output that is not a valid response.
  func ignore(_ line: ArraySlice<UInt8>, because why: String) {
    guard mayLog() else { return }
    let isCut = line.count > Limits.workerLogLineBytes
    let text = String(decoding: line.prefix(Limits.workerLogLineBytes), as: UTF8.self) + (isCut ? "…" : "")
    log.warning(
      "worker_output_ignored",
      [
        "worker": worker, "number": "\(number)", "pid": "\(pid)", "cause": why, "line": text,
        "way_out": "write only responses to standard output, one per line; write everything else to standard error",
      ])
  }

  private func mayLog() -> Bool {
    switch allowance.take(at: loop.now) {
    case .line: return true
    case .leftOut(let due):
      if let due { sumTimer = loop.schedule(at: due) { [weak self] in self?.sayLeftOut() } }
      return false
    }
  }

  private func sayLeftOut() {
    sumTimer?.cancel()
    sumTimer = nil
    guard allowance.leftOut > 0 else { return }
    log.warning(
      "worker_lines_left_out",
      ["worker": worker, "number": "\(number)", "pid": "\(pid)", "count": "\(allowance.takeSum())"])
  }
}
