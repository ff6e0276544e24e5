internal import Clockwork
internal import Loop
internal import Synchronization

/// Flow control between a node and its coordinators: the bytes of large results that have no receipt yet.
///
/// While the window is full the HTTP client fetches nothing new, so pages do not pile up in front of a slower journal.
final class ResultWindow: Sendable {
  private let limit: Int
  private let used = Atomic<Int>(0)

  init(limit: Int) { self.limit = limit }

  var isFull: Bool { used.load(ordering: .relaxed) > limit }

  /// One shard's part of the window.
  ///
  /// Guarded by: the pool's loop.
  final class Share {
    private let window: ResultWindow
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

    /// A stalled coordinator or a lost receipt must not stop the node's other work.
    func releaseOverdue(at now: Instant) {
      while let first = lines.first, now - first.written >= Limits.receiptTimeout { release(through: first.number) }
    }
  }
}
