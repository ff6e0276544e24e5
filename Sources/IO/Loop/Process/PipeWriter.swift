import CLinux
import Glibc

/// The write end of a pipe, registered with an event loop. Writes are queued and flushed once per loop iteration.
///
/// Guarded by: the loop's thread; each entry point asserts it.
package final class PipeWriter: @unchecked Sendable {
  private enum State {
    case open
    /// The pipe will be closed once the queue is empty.
    case closing
    case closed
  }

  private let loop: EventLoop
  private let descriptor: Int32
  private var state = State.open
  private var watch: Watch?
  private var queue: [UInt8] = []
  /// The offset in `queue` of the first byte that has not been written to the pipe.
  private var queueStart = 0
  private var isFlushScheduled = false
  private var wasCongested = false
  /// The total number of bytes passed to `write`, including those still queued.
  private(set) var writtenBytes = 0
  private let onDrained: () -> Void
  private let onBroken: () -> Void

  /// Takes ownership of `descriptor`, which must be non-blocking. If this throws, the caller still owns it.
  ///
  /// - Parameters:
  ///   - onDrained: called when the queue falls to `LoopLimits.pipeLowWatermark` after `isCongested` was true.
  ///   - onBroken: called once, when a write fails or the last reader closes the pipe.
  ///
  /// Neither callback is called after `closeAfterFlush()` or `close()`.
  package init(
    _ descriptor: Int32, on loop: EventLoop, onDrained: @escaping () -> Void, onBroken: @escaping () -> Void
  ) throws(LoopError) {
    self.loop = loop
    self.descriptor = descriptor
    self.onDrained = onDrained
    self.onBroken = onBroken
    Self.blockBrokenPipeSignal()
    // Even with an empty interest set, epoll reports `EPOLLERR` when the last reader closes the pipe.
    watch = try loop.watch(descriptor, []) { [weak self] in self?.handle($0) }
  }

  /// The number of queued bytes that have not been written to the pipe yet.
  var queuedBytes: Int { queue.count - queueStart }
  package var isCongested: Bool { queuedBytes > LoopLimits.pipeHighWatermark }

  /// Whether any data is still unread, either in the queue or in the pipe's buffer.
  var hasUnreadBytes: Bool {
    var count: Int32 = 0
    return queuedBytes > 0 || state != .closed && ioctl(descriptor, UInt(FIONREAD), &count) == 0 && count > 0
  }

  /// Lets `body` append to the queue, and schedules a flush. Does nothing if the pipe is closing or closed. If the pipe
  /// is broken, the data is still queued but is never written.
  package func write(_ body: (inout [UInt8]) -> Void) {
    loop.assertCurrent()
    guard state == .open else { return }
    let before = queue.count
    body(&queue)
    writtenBytes += queue.count - before
    if isCongested { wasCongested = true }
    scheduleFlush()
  }

  /// Closes the pipe once the queue is flushed, so the reader sees EOF after the queued data.
  func closeAfterFlush() {
    loop.assertCurrent()
    guard state == .open else { return }
    state = .closing
    scheduleFlush()
  }

  /// Discards the data in the queue and in the kernel's pipe buffer, and closes the pipe immediately. Use it when the
  /// reader has exited or is about to.
  ///
  /// - Returns: the number of bytes discarded. They are always the last bytes that were passed to `write`.
  func closeDiscardingUnread() -> Int {
    let unread = state == .closed ? 0 : queuedBytes + drainPipe()
    close()
    return unread
  }

  package func close() {
    loop.assertCurrent()
    guard state != .closed else { return }
    state = .closed
    watch?.cancel()
    watch = nil
    Glibc.close(descriptor)
    queue = []
    queueStart = 0
  }

  // MARK: Sending

  private func scheduleFlush() {
    guard !isFlushScheduled else { return }
    isFlushScheduled = true
    loop.execute { [weak self] in self?.flush() }
  }

  private func flush() {
    isFlushScheduled = false
    // `watch` is nil if the pipe is closed or broken. A broken pipe keeps its queue, so that `closeDiscardingUnread()`
    // can count the bytes in it.
    guard watch != nil else { return }
    while queuedBytes > 0 {
      let count = queue.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress! + queueStart, queuedBytes) }
      if count >= 0 {
        queueStart += count
      } else if errno == EAGAIN {
        break
      } else if errno != EINTR {
        return fail()
      }
    }
    afterFlush()
  }

  private func afterFlush() {
    if queuedBytes == 0 {
      queue.removeAll(keepingCapacity: queue.capacity <= LoopLimits.pipeHighWatermark)
      queueStart = 0
      if state == .closing { return close() }
    } else if queueStart > queue.count / 2 {
      queue.removeFirst(queueStart)
      queueStart = 0
    }
    watch?.update(queuedBytes == 0 ? [] : .write)
    if wasCongested, queuedBytes <= LoopLimits.pipeLowWatermark, state == .open {
      wasCongested = false
      onDrained()
    }
  }

  private func handle(_ readiness: Readiness) {
    if !readiness.isDisjoint(with: .failed) { fail() } else if readiness.contains(.write) { flush() }
  }

  /// Handles a broken pipe. Removes the descriptor from epoll, which would otherwise keep reporting the error. Unless
  /// the pipe is already closing, the descriptor stays open for `closeDiscardingUnread()`.
  private func fail() {
    guard watch != nil else { return }
    watch?.cancel()
    watch = nil
    if state == .closing { return close() }
    onBroken()
  }

  /// Reopens the pipe for reading through `/proc`, empties its buffer and returns the byte count. Reading the bytes,
  /// instead of only counting them, guarantees that no other process reads them later.
  private func drainPipe() -> Int {
    let reader = open("/proc/self/fd/\(descriptor)", O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    // If the pipe cannot be reopened, for example because `/proc` is not mounted, assume that its buffer is empty.
    guard reader >= 0 else { return 0 }
    defer { Glibc.close(reader) }
    var unread = 0
    while true {
      let count = read(reader, loop.receiveBuffer.baseAddress, loop.receiveBuffer.count)
      if count > 0 { unread += count } else if count == 0 || errno != EINTR { return unread }
    }
  }

  /// Blocks SIGPIPE, so that writing to a broken pipe fails with `EPIPE` instead of killing the process. Pipes have no
  /// equivalent of `MSG_NOSIGNAL`. Blocking it on the loop's thread is enough, because the signal is sent to the thread
  /// that writes.
  private static func blockBrokenPipeSignal() { Signals.block([SIGPIPE]) }
}
