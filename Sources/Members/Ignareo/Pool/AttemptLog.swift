internal import Clockwork
internal import JSON
internal import Loop
internal import Messages
internal import Synchronization

/// An embedded node's record of which tasks it has started, and how they ended.
///
/// The journal knows a task as sent once the node has it, and its result only after a sync. This log narrows that gap
/// to the requests in flight. A line must be written before its request, so that happens on the event loop; it only
/// goes to the page cache, which outlives the process.
package final class AttemptLog: Sendable {
  /// Bounds the time of one write. A larger result is kept only by the journal.
  private static let valueBytes = 256 << 10

  private let file = Mutex<File?>(nil)

  /// Spares a job without side effects the lock.
  private let isOpen = Atomic(false)

  package init() {}

  /// Appends to this file from now on, if it exists.
  package func open(_ path: String) {
    file.withLock { file in
      file = try? File(path, [.writeOnly, .append])
      if file == nil { try? Directory.removeFile(path) }
      isOpen.store(file != nil, ordering: .releasing)
    }
  }

  func recordStart(of attempt: Attempt) {
    if let index = attempt.index { append { $0.member("start", index) } }
  }

  func recordEnd(of attempt: Attempt, _ outcome: TaskOutcome, _ span: AttemptSpan) {
    guard let index = attempt.index else { return }
    func result(_ status: String, _ name: String, _ detail: JSONValue) {
      append {
        $0.member("index", index)
        $0.member("status", status)
        $0.member(name, detail)
        $0.member("duration_ms", (span.duration.inMilliseconds * 1_000).rounded() / 1_000)
        span.remarks.warnings?.write(into: &$0)
      }
    }
    switch outcome {
    // A result without the tasks that it adds would hide their loss.
    case .ok(let value) where span.remarks.additions == nil && value.bytes.count <= Self.valueBytes:
      result("ok", "value", value)
    case .error(let failure):
      let mayRunAgain = failure.isRetryable || failure.isAccessDenied || failure.pausesBatch
      if mayRunAgain, !failure.mayHaveTakenEffect { return append { $0.member("no_effect", index) } }
      guard failure.code != .lost, !(attempt.saysRepeatable ?? attempt.prepared.isRepeatable) else { return }
      let error = JSONValue.writing { failure.write(into: &$0) }
      result("error", "error", error.setting("may_have_executed", to: .bool(failure.mayHaveTakenEffect)))
    case .ok, .cancelled: break
    }
  }

  private func append(_ members: (inout JSONWriter) -> Void) {
    guard isOpen.load(ordering: .acquiring) else { return }
    var line = JSONWriter()
    line.object(members)
    line.endLine()
    let bytes = line.bytes
    file.withLock { file in
      guard let log = file, (try? log.write(bytes[...])) == nil else { return }
      // A log with a gap would say that a request was never sent.
      try? Directory.removeFile(log.name)
      file = nil
    }
  }
}
