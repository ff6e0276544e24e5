import Clockwork
import Messages

/// The coordinator's state for one shard in flight, from reading its tasks to receiving its last result. Results arrive
/// on the request that sent the shard. If that request breaks, the coordinator re-attaches, which means that it resumes
/// the result stream with a new request.
struct ShardTransfer: Sendable {
  enum Phase: Sendable {
    /// The shard's tasks are being read from the journal.
    case reading
    /// The journal is durably recording the intent to send the tasks.
    case recordingIntent
    /// The request that sends the shard is in progress.
    case posting
    /// A request that re-attaches to the shard is in progress.
    case attaching
    /// Backing off before the next try to re-attach.
    case waiting(until: Instant)
    /// An earlier coordinator sent the shard to a node that this process has not seen yet.
    case unseen
  }

  /// The shard, without the entries of tasks that were dropped before sending.
  var shard: Shard
  /// The ID under which the node knows the shard. Nil while the tasks are being read.
  var wireID: UUIDv7?
  var phase: Phase
  /// When the shard was sent. Nil if an earlier coordinator sent it, and once the node has confirmed that it accepted
  /// the shard.
  var sentAt: Instant?
  /// The number of results received, as the node counts them.
  private(set) var resultCount = 0
  /// An upper bound on the number of results that the node can have for this shard, at one per task. For a shard that
  /// an earlier coordinator sent, the bound can exceed the number of entries, because the entries include only tasks
  /// whose results are still needed.
  let maxResults: Int
  var outage = Outage()
  /// Whether an earlier coordinator sent the shard, and this one has read nothing from it yet. The node may then have
  /// given its tasks an extension.
  private(set) var isInherited = false
  /// The longest timeout of an inherited shard's non-repeatable tasks, if it is known.
  var longestTimeout: Duration?
  /// Tasks that were canceled before the shard was sent, and must be omitted from its request.
  var omittedTasks: Set<UInt32> = []
  /// Whether the shard was canceled before its node was seen.
  var isCancelled = false

  /// Tracks a new shard that has not been sent yet.
  init(_ shard: Shard) {
    self.shard = shard
    phase = .reading
    maxResults = shard.entries.count
  }

  /// Tracks a shard that an earlier coordinator sent, and that the node may still have.
  init(_ shard: Shard, wireID: UUIDv7, maxResults: Int) {
    self.shard = shard
    self.wireID = wireID
    phase = .unseen
    isInherited = true
    self.maxResults = maxResults
  }

  /// How long after the grace period the node may still be running the shard's non-repeatable tasks.
  var timeToStop: Duration {
    GraceLimits.stopMargin + (isInherited ? GraceLimits.extension(forTimeout: longestTimeout) : .zero)
  }

  /// Ends any outage, because a line of the result stream has arrived.
  mutating func recordLine() {
    outage.reset()
    isInherited = false
  }

  /// Counts received results and ends any outage. The count is capped, in case the node repeats results.
  mutating func recordResults(_ results: Int) {
    resultCount = min(resultCount + results, maxResults)
    recordLine()
  }

  /// Records that the node's stream resumes after `number` results. Returns false if that number is impossible, because
  /// the coordinator would otherwise request it again and again.
  mutating func skip(to number: Int) -> Bool {
    guard (resultCount...maxResults).contains(number) else { return false }
    resultCount = number
    return true
  }

  /// Whether this process has sent the shard or re-attached to it, so that the node may have it.
  var isSent: Bool {
    switch phase {
    case .posting, .attaching, .waiting: true
    case .reading, .recordingIntent, .unseen: false
    }
  }

  /// Whether a request for the shard is in progress.
  var hasActiveRequest: Bool {
    switch phase {
    case .posting, .attaching: true
    case .reading, .recordingIntent, .waiting, .unseen: false
    }
  }

  /// Whether the shard's node has not been seen yet.
  var isUnseen: Bool { if case .unseen = phase { true } else { false } }

  /// Whether it is certain that no part of the shard has reached its node.
  var isUnsent: Bool {
    switch phase {
    case .reading, .recordingIntent: true
    case .posting, .attaching, .waiting, .unseen: false
    }
  }
}
