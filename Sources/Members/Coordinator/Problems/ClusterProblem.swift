import Batch
import Clockwork
import JSON
import Messages

/// A condition that needs an operator's attention, as listed by `GET /problems`. A cluster can have thousands, so a
/// message is formatted only when it is needed.
struct ClusterProblem {
  /// Identifies a problem for as long as it lasts, even when its counts change.
  struct ID: Hashable {
    let cause: ProblemCause
    /// Distinguishes problems with the same cause. It is a hash value, which compares much faster than an
    /// `AnyHashable`, and differs between processes.
    let key: Int
  }

  enum Subject {
    case cluster
    case member(String)
    /// The batch with the most affected tasks. A segment (one of the batches that make up a queue) is shown as its
    /// queue.
    case batch(BatchLabel)
    case queue(String, segment: UUIDv7?)
    case schedule(String, run: UUIDv7?)

    /// Uses `.cluster` if `batch` is nil.
    init(_ batch: BatchLabel?) { self = batch.map { .batch($0) } ?? .cluster }

    var text: String {
      switch self {
      case .cluster: "cluster"
      case .member(let name), .queue(let name, _), .schedule(let name, _): name
      case .batch(let batch): batch.queue ?? batch.id.text
      }
    }
  }

  let id: ID
  var severity: ProblemSeverity
  let subject: Subject
  /// The number of affected tasks.
  let tasks: Int
  /// Orders problems that have the same cause, highest weight first.
  var weight: Int
  /// The estimated number of seconds until the problem ends, if known.
  var endsIn: Double?
  /// When the subject last made progress. The delay before a warning becomes an error (`ProblemCause.escalationDelay`)
  /// counts from this time.
  var progressAt: Instant?
  private let makeMessage: () -> String
  private let fields: (inout JSONWriter) -> Void

  /// - Parameters:
  ///   - key: distinguishes this problem from others with the same cause.
  ///   - message: what is wrong, and how to fix it.
  ///   - fields: writes the JSON fields that are specific to this kind of problem.
  init(
    _ cause: ProblemCause, _ severity: ProblemSeverity, of subject: Subject, key: some Hashable = 0, tasks: Int = 0,
    message: @autoclosure @escaping () -> String, fields: @escaping (inout JSONWriter) -> Void = { _ in }
  ) {
    id = ID(cause: cause, key: key.hashValue)
    self.severity = severity
    self.subject = subject
    self.tasks = tasks
    weight = tasks
    makeMessage = message
    self.fields = fields
  }

  var cause: ProblemCause { id.cause }
  /// The message with credentials redacted, because every client with read access can see it.
  var message: String { Redactor().text(makeMessage()) }

  func write(since: Timestamp, into writer: inout JSONWriter) {
    writer.object {
      $0.member("kind", cause.kind)
      $0.member("severity", severity.name)
      $0.member("subject", subject.text)
      $0.member("message", message)
      $0.member("tasks", tasks)
      $0.member("since", since.rfc3339)
      $0.key("ends_in_s")
      if let endsIn { $0.double(endsIn.rounded()) } else { $0.null() }
      writeSubject(into: &$0)
      fields(&$0)
    }
  }

  private func writeSubject(into object: inout JSONWriter) {
    switch subject {
    case .cluster: break
    case .member(let name): object.member("node", name)
    case .batch(let batch):
      object.member("batch", batch.id.text)
      object.member("name", ifPresent: batch.name)
      object.member("queue", ifPresent: batch.queue)
    case .queue(let name, let segment):
      object.member("batch", ifPresent: segment?.text)
      // `name` labels every subject, whatever its kind.
      object.member("name", name)
      object.member("queue", name)
    case .schedule(let name, let run):
      object.member("batch", ifPresent: run?.text)
      object.member("name", name)
      object.member("schedule", name)
    }
  }
}
