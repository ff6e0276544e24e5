internal import JSON
internal import Loop

/// Forwards everything that a worker process prints, except its responses, to the node's log line by line, with its
/// secrets masked. Lines over the rate limit are dropped, and only their count is logged.
///
/// Guarded by: the thread of the worker pool's loop.
final class WorkerOutputLogger: @unchecked Sendable {
  private let worker: String
  /// The position of the process in its pool, starting at 1.
  private let number: Int
  private let loop: EventLoop
  private let log: Log
  private var pid: Int32 = 0
  private var lines = TruncatingLineSplitter(limit: Limits.workerRawLineBytes)
  private var rateLimiter: LogRateLimiter
  private var summaryTimer: LoopTimer?
  private var lastLine = ""
  var secrets = ReceivedSecrets()

  init(_ specification: WorkerSpecification, number: Int, loop: EventLoop, log: Log) {
    worker = specification.name
    self.number = number
    self.loop = loop
    self.log = log
    rateLimiter = LogRateLimiter(linesPerSecond: specification.limits.maxLogLinesPerSecond)
  }

  /// Call this when a new child process starts.
  func begin(pid: Int32) { self.pid = pid }

  /// Logs a chunk of the process's standard error.
  func receiveStandardError(_ bytes: Span<UInt8>) { lines.feed(bytes) { logLine($0) } }

  /// Call this when the process has exited. Logs any unterminated last line and the count of dropped lines.
  ///
  /// - Returns: the last line of the process's standard error, which usually explains a crash.
  func end() -> String {
    lines.finish { logLine($0) }
    logDroppedCount()
    defer {
      lastLine = ""
      secrets = ReceivedSecrets()
    }
    return secrets.resultLine(lastLine)
  }

  private func logLine(_ line: String) {
    lastLine = line
    guard mayLog() else { return }
    let line = secrets.logLine(line.utf8)
    log.relay("worker_says", ["worker": worker, "number": "\(number)", "pid": "\(pid)", "line": line])
  }

  /// Logs a line that one task has printed, with the task's batch and index if known.
  func relay(_ line: String, of call: WorkerCall) {
    guard let (batch, index) = call.origin else { return logLine(line) }
    guard mayLog() else { return }
    let line = secrets.logLine(line.utf8)
    log.relay(
      "worker_says",
      ["worker": worker, "number": "\(number)", "pid": "\(pid)", "batch": batch, "task": "\(index)", "line": line])
  }

  func relayTraceback(of failure: TaskFailure, of call: WorkerCall) {
    guard let json = failure.diagnostics, let text = JSONValue(trusted: json[...])["traceback"]?.string else { return }
    for line in text.split(separator: "\n") { relay(String(line), of: call) }
  }

  /// Warns about a line of standard output that is not a valid response.
  func ignore(_ line: ArraySlice<UInt8>, because reason: String) {
    guard mayLog() else { return }
    log.warning(
      "worker_output_ignored",
      [
        "worker": worker, "number": "\(number)", "pid": "\(pid)", "cause": secrets.logLine(reason.utf8),
        "line": secrets.logLine(line),
        "way_out": "write only responses to standard output, one per line; write everything else to standard error",
      ])
  }

  private func mayLog() -> Bool {
    switch rateLimiter.recordLine(at: loop.now) {
    case .allow: return true
    case .drop(let due):
      if let due { summaryTimer = loop.schedule(at: due) { [weak self] in self?.logDroppedCount() } }
      return false
    }
  }

  private func logDroppedCount() {
    summaryTimer?.cancel()
    summaryTimer = nil
    guard rateLimiter.droppedCount > 0 else { return }
    log.warning(
      "worker_lines_left_out",
      ["worker": worker, "number": "\(number)", "pid": "\(pid)", "count": "\(rateLimiter.takeDroppedCount())"])
  }
}
