import Batch
import JSON
import Loop
import Messages

/// Masks credentials in results or errors. Each document is redacted with the credentials of its own task. The tasks
/// are read from the journal a slice at a time, to limit memory use.
///
/// Guarded by: the loop's thread.
final class ResultRedaction: @unchecked Sendable {
  /// The most documents that are redacted in one event loop iteration.
  private static let documentsPerTurn = 100

  private let batch: BatchRecord
  private let loop: EventLoop
  private let done: ([JSONValue]?) -> Void
  private var pending: ArraySlice<(task: Int, document: JSONValue)>
  private var redacted: [JSONValue] = []

  /// - Parameter done: called with the redacted documents, or with nil if the journal cannot be read.
  init(
    _ documents: [(task: Int, document: JSONValue)], of batch: BatchRecord, on loop: EventLoop,
    done: @escaping ([JSONValue]?) -> Void
  ) {
    pending = documents[...]
    self.batch = batch
    self.loop = loop
    self.done = done
  }

  convenience init(
    lines: [ResultLine], of batch: BatchRecord, on loop: EventLoop, done: @escaping ([ResultLine]?) -> Void
  ) {
    let documents = lines.map { (task: $0.taskIndex, document: JSONValue(trusted: $0.bytes.dropLast())) }
    self.init(documents, of: batch, on: loop) { redacted in
      guard let redacted else { return done(nil) }
      done(zip(lines, redacted).map { ResultLine(seq: $0.seq, status: $0.status, bytes: $1.bytes + [0x0a]) })
    }
  }

  /// Redacts a text that quotes one task's error.
  convenience init(
    message: String, ofTask task: Int, in batch: BatchRecord, on loop: EventLoop, done: @escaping (String?) -> Void
  ) {
    let document = JSONValue.object { $0.member("message", message) }
    self.init([(task, document)], of: batch, on: loop) { done($0?.first?["message"]?.string) }
  }

  func run() {
    guard !pending.isEmpty else { return done(redacted) }
    // The average size of a task: the length of the batch's task log divided by its number of tasks.
    let averageTaskBytes = max(1, batch.journal.engine.end(of: batch.journal.tasks) / max(1, batch.total))
    // Take as many documents as have tasks that fit in the byte budget: at least one, and at most `documentsPerTurn`.
    let slice = pending.prefix(
      max(1, min(Self.documentsPerTurn, CoordinatorLimits.inputBytesPerStep / averageTaskBytes)))
    pending = pending.dropFirst(slice.count)
    batch.journal.readTasks(Set(slice.map(\.task)).sorted()) { [self] read in
      guard case .success(let tasks) = read else { return done(nil) }
      let pairs = slice.map {
        (task: tasks[$0.task].map { JSONValue(trusted: $0.bytes) } ?? .null, document: $0.document)
      }
      let redact: @Sendable () -> [JSONValue] = { pairs.map { RedactedTask($0.task).redactor.document($0.document) } }
      // Redaction is much slower than parsing, so the size `.max` forces it off the event loop.
      BackgroundThread.offloadIfLarge(.max, on: loop, redact) { [self] in
        redacted += $0
        loop.execute { self.run() }
      }
    }
  }
}
