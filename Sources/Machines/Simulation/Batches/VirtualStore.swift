import Batch
import Clockwork

/// The storage layer under a simulated coordinator's `JournalMachine`. Appended bytes stay in memory until a group
/// commit (one write and sync for all logs) has written them to the virtual disk.
struct VirtualStore {
  /// The part of a log that is not durable yet.
  private struct Tail {
    /// The log's bytes from offset `durable` onward.
    var bytes: [UInt8] = []
    /// The length of the log's durable prefix.
    var durable = 0
    /// The pending commit requests, each with the offset up to which the log must be durable.
    var commits: [(end: Int, commit: JournalMachine.Commit)] = []

    var end: Int { durable + bytes.count }
  }

  /// After a failure, the disk is tried again at this interval.
  static let retryInterval = Duration.milliseconds(500)

  private var tails: [LogID: Tail] = [:]
  /// The writes of the group commit in progress.
  private(set) var group: [VirtualDisk.Write] = []
  /// Whether the last group commit failed.
  private(set) var isFailing = false
  /// Whether another group commit is needed, for bytes that are not being written yet.
  private(set) var needsCommit = false

  var isCommitting: Bool { !group.isEmpty }

  /// Opens a log for appending.
  ///
  /// - Parameter bytes: the length of the log on the disk.
  mutating func open(_ log: LogID, bytes: Int = 0) { tails[log] = Tail(durable: bytes) }

  mutating func append(_ chunk: LogChunk) { tails[chunk.log]?.bytes += chunk.bytes }

  /// Requests that everything appended to the log so far becomes durable.
  ///
  /// - Returns: whether the log is already durable.
  mutating func commit(_ commit: JournalMachine.Commit) -> Bool {
    guard let tail = tails[commit.log], !tail.bytes.isEmpty else { return true }
    tails[commit.log]?.commits.append((tail.end, commit))
    needsCommit = true
    return false
  }

  /// Removes bytes from the end of a log.
  ///
  /// - Returns: the log's new length.
  mutating func truncate(_ log: LogID, bytes: Int) -> Int {
    guard var tail = tails[log], !isCommitting, bytes <= tail.bytes.count else {
      preconditionFailure("\(log) loses \(bytes) bytes, of which some are durable or being written")
    }
    tail.bytes.removeLast(bytes)
    tail.commits.removeAll { [end = tail.end] in $0.end > end }
    tails[log] = tail
    return tail.end
  }

  /// Discards the pending bytes of all logs of a batch or pool.
  mutating func drop(_ owner: UUIDv7) {
    for kind in LogID.Kind.allCases { tails[LogID(owner, kind)] = nil }
  }

  /// Starts a group commit of all appended bytes. Returns false if there is nothing to write.
  mutating func beginGroup() -> Bool {
    needsCommit = false
    group = tails.filter { !$0.value.bytes.isEmpty }.sorted { $0.key < $1.key }.map {
      VirtualDisk.Write(log: $0.key, offset: $0.value.durable, bytes: $0.value.bytes)
    }
    return isCommitting
  }

  /// Ends the group commit in progress, which has either reached the disk or failed.
  ///
  /// - Returns: the last complete commit of each log, which covers its earlier ones.
  mutating func endGroup(failed: Bool) -> [JournalMachine.Commit] {
    defer { group = [] }
    isFailing = failed
    guard !failed else { return [] }
    var complete: [JournalMachine.Commit] = []
    for write in group {
      guard var tail = tails[write.log] else { continue }
      tail.bytes.removeFirst(write.bytes.count)
      tail.durable += write.bytes.count
      let done = tail.commits.prefix { $0.end <= tail.durable }.map(\.commit)
      tail.commits.removeFirst(done.count)
      complete += done.suffix(1)
      tails[write.log] = tail
    }
    needsCommit = tails.values.contains { !$0.bytes.isEmpty }
    return complete
  }
}
