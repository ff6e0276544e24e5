import Batch
import Clockwork
import JSON
import Messages

/// Something that an operator should look at. A cluster may have thousands, so only the listed ones are put into words.
struct ClusterProblem {
  /// Stays the same while the problem lasts, whatever its figures do.
  struct ID: Hashable {
    let cause: ProblemCause
    /// A hash, which compares much faster than an `AnyHashable`. It differs between processes.
    let key: Int
  }

  enum Subject {
    case cluster
    case member(String)
    /// The batch with most of the tasks. A segment stands for its queue.
    case batch(BatchLabel)
    case queue(String, segment: UUIDv7?)

    /// The cluster if there is no such batch.
    init(_ batch: BatchLabel?) { self = batch.map { .batch($0) } ?? .cluster }

    var text: String {
      switch self {
      case .cluster: "cluster"
      case .member(let name), .queue(let name, _): name
      case .batch(let batch): batch.queue ?? batch.id.text
      }
    }
  }

  let id: ID
  var severity: ProblemSeverity
  let subject: Subject
  /// The tasks that it affects.
  let tasks: Int
  /// Ranks it among the problems of its cause, the greatest first.
  var weight: Int
  /// The seconds until it is over, if that can be estimated.
  var endsIn: Double?
  /// The last progress, from which its cause's `escalation` counts.
  var progressAt: Instant?
  private let wording: () -> String
  private let fields: (inout JSONWriter) -> Void

  /// - Parameters:
  ///   - key: tells it from other problems of its cause.
  ///   - message: what is wrong, and the fix.
  ///   - fields: writes the members that only its kind has.
  init(
    _ cause: ProblemCause, _ severity: ProblemSeverity, of subject: Subject, key: some Hashable = 0, tasks: Int = 0,
    message: @autoclosure @escaping () -> String, fields: @escaping (inout JSONWriter) -> Void = { _ in }
  ) {
    id = ID(cause: cause, key: key.hashValue)
    self.severity = severity
    self.subject = subject
    self.tasks = tasks
    weight = tasks
    wording = message
    self.fields = fields
  }

  var cause: ProblemCause { id.cause }
  /// Redacted, because any reader gets it.
  var message: String { Redactor().text(wording()) }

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
      // A released `top` shows no other field of a kind that it does not know.
      object.member("name", name)
      object.member("queue", name)
    }
  }
}
