internal import Clockwork
internal import JSON
internal import Loop
internal import Messages
internal import Synchronization

/// A file in which an embedded node (one that runs inside the client's process) logs which tasks it has started and how
/// they ended.
///
/// The journal records a task as sent as soon as the node has it, even if the task is only queued, and records its
/// result only after an `fsync`. After a crash, the journal alone would therefore leave the outcome of many tasks
/// unknown. This log narrows them down to the tasks whose requests were really in flight. A flow that can start again
/// until its first write is logged as started only with that write.
///
/// A line must be written before its request is sent, so the write happens on the event loop. The line goes only to the
/// OS page cache, which survives a crash of the process.
package final class AttemptLog: Sendable {
  /// Bounds the duration of one write. A larger result is stored only in the journal.
  private static let maxValueBytes = 256 << 10

  private let file = Mutex<File?>(nil)

  /// Lets `append` skip the lock when no log is open, as in a job without side effects.
  private let isOpen = Atomic(false)

  package init() {}

  /// Starts appending to an existing file. If the file cannot be opened, it is deleted and nothing is logged.
  package func open(_ path: String) {
    file.withLock { file in
      file = try? File(path, [.writeOnly, .append])
      if file == nil { try? Directory.removeFile(path) }
      isOpen.store(file != nil, ordering: .releasing)
    }
  }

  func recordStart(of attempt: Attempt) {
    guard !exchange(&attempt.isLogged, with: true), let index = attempt.index else { return }
    append { $0.member("start", index) }
  }

  func recordEnd(of attempt: Attempt, _ outcome: TaskOutcome, _ span: AttemptSpan) {
    guard let index = attempt.index else { return }
    func appendResult(_ status: String, _ name: String, _ detail: JSONValue) {
      recordStart(of: attempt)
      append {
        $0.member("index", index)
        $0.member("status", status)
        $0.member(name, detail)
        $0.member("duration_ms", (span.duration.inMilliseconds * 1_000).rounded() / 1_000)
        span.remarks.warnings?.write(into: &$0)
      }
    }
    switch outcome {
    // A result that adds tasks is not logged, because recovering the result without those tasks would silently lose
    // them.
    case .ok(let value) where span.remarks.additions == nil && value.bytes.count <= Self.maxValueBytes:
      appendResult("ok", "value", value)
    case .error(let failure):
      // A `no_effect` line records that the task can safely be sent again, although it had started.
      let mayRunAgain = failure.isRetryable || failure.isAccessDenied || failure.pausesBatch
      if mayRunAgain, !failure.mayHaveTakenEffect {
        if attempt.isLogged { append { $0.member("no_effect", index) } }
        return
      }
      // A failure is logged as a result only if the task is unsafe to repeat and the connection was not lost.
      guard failure.code != .lost, !attempt.isRepeatable else { return }
      let error = JSONValue.writing { failure.write(into: &$0) }
      appendResult("error", "error", error.setting("may_have_executed", to: .bool(failure.mayHaveTakenEffect)))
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
      // The write failed. Delete the log, because a missing line would wrongly imply that a request was never sent.
      try? Directory.removeFile(log.name)
      file = nil
    }
  }
}
