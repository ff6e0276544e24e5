import Batch
import Clockwork

/// The store under a simulated coordinator's `JournalMachine`: appended bytes wait in memory until a group commit has
/// written them to the virtual disk.
struct VirtualStore {
  private struct Tail {
    /// From `durable` on.
    var bytes: [UInt8] = []
    var durable = 0
    var commits: [(end: Int, commit: JournalMachine.Commit)] = []

    var end: Int { durable + bytes.count }
  }

  /// After a failure, the disk is tried again at this interval.
  static let retryInterval = Duration.milliseconds(500)

  private var tails: [LogID: Tail] = [:]
  /// What is being written.
  private(set) var group: [VirtualDisk.Write] = []
  private(set) var isInTrouble = false
  /// A commit waits for bytes that are not being written yet.
  private(set) var isAsked = false

  var isCommitting: Bool { !group.isEmpty }

  /// - Parameter bytes: what the disk has of the log.
  mutating func open(_ log: LogID, bytes: Int = 0) { tails[log] = Tail(durable: bytes) }

  mutating func append(_ chunk: LogChunk) { tails[chunk.log]?.bytes += chunk.bytes }

  /// - Returns: whether the log is durable already.
  mutating func commit(_ commit: JournalMachine.Commit) -> Bool {
    guard let tail = tails[commit.log], !tail.bytes.isEmpty else { return true }
    tails[commit.log]?.commits.append((tail.end, commit))
    isAsked = true
    return false
  }

  /// Removes bytes from the end of a log.
  ///
  /// - Returns: where it ends now.
  mutating func truncate(_ log: LogID, bytes: Int) -> Int {
    guard var tail = tails[log], !isCommitting, bytes <= tail.bytes.count else {
      preconditionFailure("\(log) loses \(bytes) bytes, of which some are durable or being written")
    }
    tail.bytes.removeLast(bytes)
    tail.commits.removeAll { [end = tail.end] in $0.end > end }
    tails[log] = tail
    return tail.end
  }

  mutating func drop(_ owner: UUIDv7) {
    for kind in LogID.Kind.allCases { tails[LogID(owner, kind)] = nil }
  }

  /// Makes a group of all that was appended; false when there is nothing.
  mutating func beginGroup() -> Bool {
    isAsked = false
    group = tails.filter { !$0.value.bytes.isEmpty }.sorted { $0.key < $1.key }.map {
      VirtualDisk.Write(log: $0.key, offset: $0.value.durable, bytes: $0.value.bytes)
    }
    return isCommitting
  }

  /// The group is on the disk, or could not be written.
  ///
  /// - Returns: the commits that are complete.
  mutating func endGroup(failed: Bool) -> [JournalMachine.Commit] {
    defer { group = [] }
    isInTrouble = failed
    guard !failed else { return [] }
    var complete: [JournalMachine.Commit] = []
    for write in group {
      guard var tail = tails[write.log] else { continue }
      tail.bytes.removeFirst(write.bytes.count)
      tail.durable += write.bytes.count
      let done = tail.commits.prefix { $0.end <= tail.durable }.map(\.commit)
      tail.commits.removeFirst(done.count)
      complete += done
      tails[write.log] = tail
    }
    isAsked = tails.values.contains { !$0.bytes.isEmpty }
    return complete
  }
}
