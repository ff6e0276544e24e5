import Batch
import Clockwork
import Loop
import Messages

/// Lets nodes free large results before their shard has finished.
///
/// A node keeps each result in memory until the coordinator confirms that it is durable, which normally happens once
/// for the whole shard. Large results would fill the node's memory before then, and block further downloads. This class
/// therefore sends receipts: requests that state how many results of each running shard are durable.
///
/// A receipt is never retried. If it is lost, the results are freed when their whole shard is acknowledged.
///
/// Guarded by: the loop's thread.
final class ResultReceipts: @unchecked Sendable {
  /// The read position in one shard's response stream.
  struct Cursor {
    let shard: Shard
    /// The ID by which the node knows the shard.
    let wireID: UUIDv7
    /// The number of result lines received. Unparsable lines are not counted, so the node may retain too much but never
    /// too little.
    var lines = 0
  }

  /// A receipt that is being accumulated for one node.
  private struct Draft {
    /// The number of result lines received, by each shard's `wireID`.
    var lines: [UUIDv7: Int] = [:]
    var batches: Set<UUIDv7> = []
    var bytes = 0
  }

  private let loop: EventLoop
  private let whenDurable: (_ batch: UUIDv7, @escaping () -> Void) -> Void
  private let send: (_ node: String, _ lines: [UUIDv7: Int], _ batches: Set<UUIDv7>) -> Void
  private var drafts: [String: Draft] = [:]

  /// - Parameter whenDurable: calls back once everything that was received for a batch is durable.
  init(
    on loop: EventLoop, whenDurable: @escaping (UUIDv7, @escaping () -> Void) -> Void,
    send: @escaping (String, [UUIDv7: Int], Set<UUIDv7>) -> Void
  ) {
    self.loop = loop
    self.whenDurable = whenDurable
    self.send = send
  }

  /// Advances the cursor, and sends the node a receipt once enough large results have accumulated.
  func record(_ event: ShardEvent, at cursor: inout Cursor) {
    // A resumed stream states how many results it skips.
    if case .accepted(let start?) = event { cursor.lines = Int(UInt32(clamping: start)) }
    guard case .results(let ends) = event else { return }
    cursor.lines += ends.count
    let bytes = ends.reduce(0) { $0 + $1.largeValueBytes }
    guard bytes > 0 else { return }
    let node = cursor.shard.node
    var draft = drafts.removeValue(forKey: node) ?? Draft()
    draft.lines[cursor.wireID] = cursor.lines
    draft.batches.insert(cursor.shard.batch)
    draft.bytes += bytes
    if draft.bytes < ShardReceipt.intervalBytes, draft.lines.count < CoordinatorLimits.acknowledgementsAtOnce {
      drafts[node] = draft
    } else {
      // Deferred until the dispatcher has passed these results to the journal.
      loop.execute { [self, draft] in sendWhenDurable(draft, to: node) }
    }
  }

  func forget(_ node: String) { drafts[node] = nil }

  private func sendWhenDurable(_ draft: Draft, to node: String) {
    var pendingBatches = draft.batches.count
    for batch in draft.batches {
      whenDurable(batch) { [send] in
        pendingBatches -= 1
        if pendingBatches == 0 { send(node, draft.lines, draft.batches) }
      }
    }
  }
}
