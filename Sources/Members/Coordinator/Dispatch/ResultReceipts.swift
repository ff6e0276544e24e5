import Batch
import Clockwork
import Loop
import Messages

/// Tells nodes which large results are durable while their shards still run, so that they free them and fetch more.
///
/// A receipt is sent once. If it is lost, or an older node refuses it, the lines are freed with their shard.
/// Guarded by: the loop's thread.
final class ResultReceipts: @unchecked Sendable {
  /// How far one exchange has read a shard.
  struct Cursor {
    let shard: Shard
    let wireID: UUIDv7
    /// Lines that cannot be read are not counted: the node then keeps more, never less.
    var lines = 0
  }

  private struct Draft {
    var lines: [UUIDv7: Int] = [:]
    var batches: Set<UUIDv7> = []
    var bytes = 0
  }

  private let loop: EventLoop
  private let whenDurable: (_ batch: UUIDv7, @escaping () -> Void) -> Void
  private let send: (_ node: String, _ lines: [UUIDv7: Int], _ batches: Set<UUIDv7>) -> Void
  private var drafts: [String: Draft] = [:]

  /// - Parameter whenDurable: calls back once all that was received of a batch is durable.
  init(
    on loop: EventLoop, whenDurable: @escaping (UUIDv7, @escaping () -> Void) -> Void,
    send: @escaping (String, [UUIDv7: Int], Set<UUIDv7>) -> Void
  ) {
    (self.loop, self.whenDurable, self.send) = (loop, whenDurable, send)
  }

  func note(_ news: ShardNews, at cursor: inout Cursor) {
    if case .taken(let start?) = news { cursor.lines = Int(UInt32(clamping: start)) }
    guard case .results(let ends) = news else { return }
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
      // After the dispatch machine has passed these results on to the journal.
      loop.execute { [self, draft] in sendWhenDurable(draft, to: node) }
    }
  }

  func forget(_ node: String) { drafts[node] = nil }

  private func sendWhenDurable(_ draft: Draft, to node: String) {
    var left = draft.batches.count
    for batch in draft.batches {
      whenDurable(batch) { [send] in
        left -= 1
        if left == 0 { send(node, draft.lines, draft.batches) }
      }
    }
  }
}
