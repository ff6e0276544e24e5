internal import Clockwork
internal import Loop
internal import Synchronization

/// Flow control between a node and its coordinators. Counts the bytes of large results that no coordinator has yet
/// acknowledged as durable with a receipt (`PATCH /shards`).
///
/// While the window is full, the node's HTTP client starts no new requests, so results do not pile up when a
/// coordinator's journal is slower than the node.
final class ResultWindow: Sendable {
  private let limit: Int
  private let used = Atomic<Int>(0)

  init(limit: Int) { self.limit = limit }

  var isFull: Bool { used.load(ordering: .relaxed) > limit }

  /// One shard's part of the window.
  ///
  /// Guarded by: the task pool's event loop.
  final class Share {
    private let window: ResultWindow
    /// The unacknowledged result lines, oldest first, by their line number in the shard's response.
    private var lines = FIFO<(number: Int, bytes: Int, written: Instant)>()

    init(of window: ResultWindow) { self.window = window }

    deinit { release(through: .max) }

    func add(line number: Int, bytes: Int, at now: Instant) {
      lines.append((number, bytes, now))
      window.used.wrappingAdd(bytes, ordering: .relaxed)
    }

    func release(through number: Int) {
      while let first = lines.first, first.number <= number {
        window.used.wrappingSubtract(first.bytes, ordering: .relaxed)
        _ = lines.popFirst()
      }
    }

    /// Releases the lines that have gone unacknowledged for too long, so that a stalled coordinator or a lost receipt
    /// does not block the node's other work.
    func releaseOverdue(at now: Instant) {
      while let first = lines.first, now - first.written >= Limits.receiptTimeout { release(through: first.number) }
    }
  }
}
