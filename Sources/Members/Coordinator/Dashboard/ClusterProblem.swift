import Batch
import Clockwork
import JSON
import Messages

/// Something that holds tasks up: what a dashboard shows before all else.
struct ClusterProblem {
  /// What tells it from the others, whatever its figures do.
  enum Kind: Hashable {
    /// No node has the type.
    case taskType(String)
    /// No node that has the type has the tags.
    case tags(NodeConstraint)
    case limit(TaskKey)
    /// A node that is slow or suspect and has tasks, or that has a `problem`.
    case node(String)
    case journal
    /// Many of the last minute's results are this failure.
    case errors(ErrorSource)
    /// Many attempts fail in this way, and their tasks are retried.
    case retries(ErrorSource)
    /// More of a batch's tasks wait for DNS than run.
    case dns(UUIDv7)
    case hostDown(UUIDv7)
    /// Tasks run, and none ends.
    case silence

    var name: String {
      switch self {
      case .taskType: "task_type"
      case .tags: "where"
      case .limit: "limit"
      case .node: "node"
      case .journal: "journal"
      case .errors: "errors"
      case .retries: "retries"
      case .dns: "dns"
      case .hostDown: "host_down"
      case .silence: "silent"
      }
    }

    /// Ranks problems before their number of tasks does. A limit comes last, because a user has asked for it.
    var severity: Int {
      switch self {
      case .journal: 5
      case .taskType, .tags: 4
      case .errors, .retries, .hostDown: 3
      case .node: 2
      case .dns, .silence: 1
      case .limit: 0
      }
    }

    /// What lasts no longer is nobody's trouble.
    var patience: Duration {
      switch self {
      case .limit: .seconds(10)
      case .dns: .seconds(2)
      case .silence: .seconds(60)
      case .taskType, .tags, .node, .journal, .errors, .retries, .hostDown: .zero
      }
    }
  }

  let kind: Kind
  /// That it holds up.
  let tasks: Int
  /// The batch with most of them.
  var batch: UUIDv7?
  /// In so many seconds it is over; nil where nobody can say.
  var endsIn: Double?
  /// Writes what only this kind has.
  var detail: (inout JSONWriter) -> Void = { _ in }

  func write(since: Timestamp, in book: BatchBook, into writer: inout JSONWriter) {
    writer.object {
      $0.member("kind", kind.name)
      $0.member("tasks", tasks)
      $0.member("since", since.rfc3339)
      $0.key("ends_in_s")
      if let endsIn { $0.double(endsIn.rounded()) } else { $0.null() }
      $0.member("batch", ifPresent: batch?.text)
      $0.member("name", ifPresent: batch.flatMap { book[$0]?.name })
      detail(&$0)
    }
  }
}
