import Glibc

/// The reading end of a pipe on a loop: bytes are pushed as they come.
///
/// Guarded by: the loop's thread; each entry asserts it.
package final class PipeReader: @unchecked Sendable {
  private enum State {
    case reading(Watch)
    /// Not watched at all: the kernel would report the end of the last writer again and again.
    case paused
    case closed
  }

  private let loop: EventLoop
  private let descriptor: Int32
  private var state = State.paused
  /// The bytes live in the loop's receive buffer until the call returns.
  private let received: (Span<UInt8>) -> Void
  private let ended: () -> Void

  /// Takes the descriptor over, which does not block; where this throws it stays the caller's.
  ///
  /// - Parameter ended: called once, when nobody has the writing end any more.
  package init(
    _ descriptor: Int32, on loop: EventLoop, received: @escaping (Span<UInt8>) -> Void, ended: @escaping () -> Void
  ) throws(LoopError) {
    (self.loop, self.descriptor, self.received, self.ended) = (loop, descriptor, received, ended)
    try watch()
  }

  private func watch() throws(LoopError) {
    state = .reading(
      try loop.watch(descriptor, .read) { [weak self] _ in self?.read(times: LoopLimits.pipeReadsPerEvent) })
  }

  var isOpen: Bool { if case .closed = state { false } else { true } }

  /// Reads nothing until `resume()`: who writes there waits once the kernel's buffer is full.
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
      ended()
    }
  }

  /// Reads what is there and closes: for a pipe whose writer has ended, while somebody else may have it open still.
  func finish() {
    read(times: LoopLimits.readsAtEnd)
    close()
  }

  package func close() {
    guard isOpen else { return }
    if case .reading(let watch) = state { watch.cancel() }
    state = .closed
    Glibc.close(descriptor)
  }

  private func read(times: Int) {
    loop.assertCurrent()
    for _ in 0..<times where isOpen {
      let count = Glibc.read(descriptor, loop.scratch.baseAddress, loop.scratch.count)
      if count > 0 {
        received(Span(_unsafeElements: UnsafeBufferPointer(loop.scratch)[..<count]))
      } else if count < 0 && errno == EINTR {
        continue
      } else if count < 0 && errno == EAGAIN {
        return
      } else {
        close()
        return ended()
      }
    }
  }
}
