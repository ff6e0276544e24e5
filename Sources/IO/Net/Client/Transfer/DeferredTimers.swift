import Clockwork
import Loop

/// Delays arming the timeout timers of transfers whose deadline is far away. Most transfers end within the delay, and
/// so never need a timer.
///
/// Guarded by: the client's event loop.
final class DeferredTimers {
  private static let delay = Duration.milliseconds(500)
  /// The maximum number of deferred transfers, which bounds the timers armed in one iteration of the event loop.
  private static let capacity = 4_096

  private let loop: EventLoop
  @exclusivity(unchecked) private var transfers: [HTTPTransfer] = []
  @exclusivity(unchecked) private var timer: LoopTimer?

  init(on loop: EventLoop) { self.loop = loop }

  /// Defers the timer of `transfer`. Returns false, and leaves the timer to the transfer, if `deadline` is nil or
  /// within two seconds of the transfer's start, or if `capacity` is reached.
  func add(_ transfer: HTTPTransfer, deadline: Instant?) -> Bool {
    guard let deadline, deadline > transfer.startedAt + .seconds(2), transfers.count < Self.capacity else {
      return false
    }
    transfer.deferredIndex = transfers.count
    transfers.append(transfer)
    if timer == nil { timer = loop.schedule(after: Self.delay) { [self] in armAll() } }
    return true
  }

  /// Removes `transfer`, if it is deferred, in constant time by moving the last element to its index.
  func remove(_ transfer: HTTPTransfer) {
    let index = exchange(&transfer.deferredIndex, with: -1)
    guard index >= 0, case let last = transfers.removeLast(), last !== transfer else { return }
    transfers[index] = last
    last.deferredIndex = index
  }

  func close() { timer.take()?.cancel() }

  private func armAll() {
    timer = nil
    for transfer in exchange(&transfers, with: []) {
      transfer.deferredIndex = -1
      transfer.armTimer()
    }
  }
}
