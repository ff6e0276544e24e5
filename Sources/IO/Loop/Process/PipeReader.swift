import Glibc

/// The read end of a pipe, registered with an event loop. Data is passed to a callback as it arrives.
///
/// Guarded by: the loop's thread; each entry point asserts it.
package final class PipeReader: @unchecked Sendable {
  private enum State {
    case reading(Watch)
    /// The descriptor is open but not registered with epoll. A registered descriptor would keep reporting `EPOLLHUP`
    /// after the last writer closes, even with no events requested.
    case paused
    case closed
  }

  private let loop: EventLoop
  private let descriptor: Int32
  private var state = State.paused
  /// The data callback. The span points into the loop's receive buffer and is valid only during the call.
  private let onData: (Span<UInt8>) -> Void
  private let onEnd: () -> Void

  /// Starts reading and takes ownership of `descriptor`, which must be non-blocking. If this throws, the caller still
  /// owns the descriptor.
  ///
  /// - Parameter onEnd: called once, at EOF or after an error. `close()` does not call it.
  package init(
    _ descriptor: Int32, on loop: EventLoop, onData: @escaping (Span<UInt8>) -> Void, onEnd: @escaping () -> Void
  ) throws(LoopError) {
    self.loop = loop
    self.descriptor = descriptor
    self.onData = onData
    self.onEnd = onEnd
    try watch()
  }

  private func watch() throws(LoopError) {
    state = .reading(
      try loop.watch(descriptor, .read) { [weak self] _ in self?.read(maxReads: LoopLimits.maxPipeReadsPerEvent) })
  }

  var isOpen: Bool { if case .closed = state { false } else { true } }

  /// Stops reading until `resume()`. The writer blocks once the pipe's buffer is full.
  func pause() {
    loop.assertCurrent()
    guard case .reading(let watch) = state else { return }
    watch.cancel()
    state = .paused
  }

  func resume() {
    loop.assertCurrent()
    guard case .paused = state else { return }
    do throws(LoopError) { try watch() } catch {
      close()
      onEnd()
    }
  }

  /// Passes the data in the pipe to `onData`, for up to `LoopLimits.maxPipeDrainReads` reads, and closes the pipe. Use
  /// it after the writing process has exited. It does not wait for EOF, which may never come if another process has
  /// inherited the write end.
  func drainAndClose() {
    read(maxReads: LoopLimits.maxPipeDrainReads)
    close()
  }

  package func close() {
    guard isOpen else { return }
    if case .reading(let watch) = state { watch.cancel() }
    state = .closed
    Glibc.close(descriptor)
  }

  private func read(maxReads: Int) {
    loop.assertCurrent()
    for _ in 0..<maxReads where isOpen {
      let count = Glibc.read(descriptor, loop.receiveBuffer.baseAddress, loop.receiveBuffer.count)
      if count > 0 {
        onData(Span(_unsafeElements: UnsafeBufferPointer(loop.receiveBuffer)[..<count]))
      } else if count < 0 && errno == EINTR {
        continue
      } else if count < 0 && errno == EAGAIN {
        return
      } else {
        close()
        return onEnd()
      }
    }
  }
}
