package import Clockwork

/// A node's fencing state, which lets the node reject work from a coordinator process that has been replaced.
///
/// Several processes can share one coordinator identity, as after a restart or failover. The node accepts requests from
/// only one of them, the holder of the claim. A process with a higher epoch (generation number) replaces the holder.
///
/// For each identity, the table records the holder, and how many bytes of each batch's results log the holder has made
/// durable in its journal (its stored tasks and results). These lengths reveal a process that restarts from a stale
/// copy of the journal.
package struct ClaimTable: Sendable {
  private struct Entry: Sendable {
    var holder: ClaimHolder
    /// The value of `changeCount` when this entry last changed.
    var revision: Int
    /// The durable length of each batch's results log, and the value of `changeCount` when it was recorded, by batch
    /// ID.
    var batches: [UUIDv7: (bytes: Int, revision: Int)] = [:]
    /// The value of `useCount` when this entry was last used.
    var usedAt = 0
  }

  /// The number of batches that an entry keeps when it is pruned: those updated most recently. An entry is pruned when
  /// it has more than twice this many.
  package static let retainedBatchCount = 512

  private let maxIdentities: Int
  private var entries: [String: Entry] = [:]
  /// A logical clock that orders the entries for LRU eviction.
  private var useCount = 0
  /// A counter of changes to any entry, which supplies the revision numbers.
  private var changeCount = 0

  /// - Parameter maxIdentities: The number of entries at which adding an identity evicts the least recently used one.
  ///   An identity that has shards (groups of tasks) on the node is never evicted, so the table can grow beyond this
  ///   number.
  package init(maxIdentities: Int) { self.maxIdentities = maxIdentities }

  package subscript(identity: String) -> ClaimHolder? { entries[identity]?.holder }

  package func record(of identity: String) -> ClaimRecord {
    var record = ClaimRecord()
    guard let entry = entries[identity] else { return record }
    record.holder = entry.holder
    record.revision = entry.revision
    record.durableBytes = entry.batches.mapValues(\.bytes)
    return record
  }

  /// Returns the process that has replaced `sender`, or nil if the node accepts requests from `sender`.
  package func successor(of sender: ShardSender) -> ClaimHolder? {
    guard let holder = self[sender.name], !Self.isSameProcess(holder, sender), sender.epoch <= holder.epoch else {
      return nil
    }
    return holder
  }

  /// Records `sender` as the holder for its identity. `successor(of:)` must be nil for the sender.
  ///
  /// - Parameter live: The identities that have shards on the node. Their entries are never evicted, because a replaced
  ///   process may still send requests, and without the entry the node would accept them.
  package mutating func recordHolder(_ sender: ShardSender, live: @autoclosure () -> Set<String>) {
    useCount += 1
    if let holder = self[sender.name], Self.isSameProcess(holder, sender) {
      entries[sender.name]?.holder = ClaimHolder(epoch: max(holder.epoch, sender.epoch), token: holder.token)
    } else {
      if entries.count >= maxIdentities, entries[sender.name] == nil { evictOldest(except: live()) }
      changeCount += 1
      entries[sender.name] = Entry(holder: ClaimHolder(epoch: sender.epoch, token: sender.token), revision: changeCount)
    }
    entries[sender.name]?.usedAt = useCount
  }

  /// Tries to make the sender the holder, and returns whether it succeeded. It succeeds if there is no holder or the
  /// sender already is the holder, so a claim can be repeated. To replace another process, the sender needs a higher
  /// epoch, and the entry must not have changed since the sender read it.
  package mutating func claim(_ request: ClaimRequest, live: @autoclosure () -> Set<String>) -> Bool {
    if let entry = entries[request.sender.name], !Self.isSameProcess(entry.holder, request.sender) {
      guard entry.revision == request.revision, request.sender.epoch > entry.holder.epoch else { return false }
    }
    recordHolder(request.sender, live: live())
    return true
  }

  /// Records the durable length of a batch's results log in the sender's journal. Does nothing unless the sender is the
  /// holder and the length has increased.
  package mutating func recordProgress(durableBytes: Int, of batch: UUIDv7, from sender: ShardSender) {
    guard let holder = self[sender.name], Self.isSameProcess(holder, sender),
      durableBytes > entries[sender.name]?.batches[batch]?.bytes ?? 0,
      var entry = entries.removeValue(forKey: sender.name)
    else { return }
    changeCount += 1
    entry.revision = changeCount
    entry.batches[batch] = (durableBytes, changeCount)
    if entry.batches.count > 2 * Self.retainedBatchCount {
      let oldest = entry.batches.values.map(\.revision).sorted(by: >)[Self.retainedBatchCount - 1]
      entry.batches = entry.batches.filter { $0.value.revision >= oldest }
    }
    entries[sender.name] = entry
  }

  /// Returns whether `sender` is the holder's process. A process keeps its token (a per-process ID) when it raises its
  /// epoch, so its earlier requests still match.
  private static func isSameProcess(_ holder: ClaimHolder, _ sender: ShardSender) -> Bool {
    holder.token == sender.token
  }

  private mutating func evictOldest(except live: Set<String>) {
    let idle = entries.filter { !live.contains($0.key) }
    if let oldest = idle.min(by: { $0.value.usedAt < $1.value.usedAt }) { entries[oldest.key] = nil }
  }
}
