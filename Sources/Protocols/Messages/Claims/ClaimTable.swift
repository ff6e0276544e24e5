package import Clockwork

/// A node's half of fencing: for each identity, which process it obeys and how far that one's journal has come.
package struct ClaimTable: Sendable {
  private struct Entry: Sendable {
    var holder: ClaimHolder
    /// `changes` at the latest change.
    var revision: Int
    var batches: [UUIDv7: (bytes: Int, revision: Int)] = [:]
    var usedAt = 0
  }

  /// Of each identity, at least so many batches are remembered, and at most twice as many.
  package static let batchesKept = 512

  private let limit: Int
  private var entries: [String: Entry] = [:]
  private var uses = 0
  private var changes = 0

  /// - Parameter limit: identities that are remembered; more only while all of them have shards on the node.
  package init(limit: Int) { self.limit = limit }

  package subscript(identity: String) -> ClaimHolder? { entries[identity]?.holder }

  package func record(of identity: String) -> ClaimRecord {
    var record = ClaimRecord()
    guard let entry = entries[identity] else { return record }
    (record.holder, record.revision) = (entry.holder, entry.revision)
    record.durableBytes = entry.batches.mapValues(\.bytes)
    return record
  }

  /// The process that has replaced the sender; nil if the node obeys the sender.
  package func successor(of sender: ShardSender) -> ClaimHolder? {
    guard let holder = self[sender.name], !Self.isSame(holder, sender), sender.epoch <= holder.epoch else { return nil }
    return holder
  }

  /// Obeys a sender that has no successor.
  ///
  /// - Parameter live: identities with shards on the node. None is forgotten, because its old process may still send.
  package mutating func note(_ sender: ShardSender, live: @autoclosure () -> Set<String>) {
    uses += 1
    if let holder = self[sender.name], Self.isSame(holder, sender) {
      entries[sender.name]?.holder = ClaimHolder(epoch: max(holder.epoch, sender.epoch), token: holder.token)
    } else {
      if entries.count >= limit, entries[sender.name] == nil { forgetOldest(but: live()) }
      changes += 1
      entries[sender.name] = Entry(holder: ClaimHolder(epoch: sender.epoch, token: sender.token), revision: changes)
    }
    entries[sender.name]?.usedAt = uses
  }

  /// Fails if another process was heard since the sender checked. Repeating a claim that has succeeded succeeds.
  package mutating func claim(_ request: ClaimRequest, live: @autoclosure () -> Set<String>) -> Bool {
    if let entry = entries[request.sender.name], !Self.isSame(entry.holder, request.sender) {
      guard entry.revision == request.revision, request.sender.epoch > entry.holder.epoch else { return false }
    }
    note(request.sender, live: live())
    return true
  }

  /// Remembers how long a batch's results log is in the journal of the holder.
  package mutating func note(durableBytes: Int, of batch: UUIDv7, from sender: ShardSender) {
    guard let holder = self[sender.name], Self.isSame(holder, sender),
      durableBytes > entries[sender.name]?.batches[batch]?.bytes ?? 0,
      var entry = entries.removeValue(forKey: sender.name)
    else { return }
    changes += 1
    (entry.revision, entry.batches[batch]) = (changes, (durableBytes, changes))
    if entry.batches.count > 2 * Self.batchesKept {
      let oldest = entry.batches.values.map(\.revision).sorted(by: >)[Self.batchesKept - 1]
      entry.batches = entry.batches.filter { $0.value.revision >= oldest }
    }
    entries[sender.name] = entry
  }

  /// A process keeps its token when it raises its epoch, so requests from before that are still its own.
  private static func isSame(_ holder: ClaimHolder, _ sender: ShardSender) -> Bool {
    guard let token = holder.token, sender.token != nil else { return holder.epoch == sender.epoch }
    return token == sender.token
  }

  private mutating func forgetOldest(but live: Set<String>) {
    let idle = entries.filter { !live.contains($0.key) }
    if let oldest = idle.min(by: { $0.value.usedAt < $1.value.usedAt }) { entries[oldest.key] = nil }
  }
}
