import Clockwork
import Loop

/// An HTTP client's list of transfers (requests in progress) whose timeout timers are armed late, after at most
/// `delay`. Only transfers with a distant deadline are deferred. Most of them end before their timer would be armed,
/// and so never need one.
///
/// Guarded by: the client's event loop.
final class DeferredTimers {
  private static let delay = Duration.milliseconds(500)
  /// The maximum number of deferred transfers. It bounds the number of timers armed in one iteration of the event loop.
  private static let capacity = 4_096

  private let loop: EventLoop
  @exclusivity(unchecked) private var transfers: [HTTPTransfer] = []
  @exclusivity(unchecked) private var timer: LoopTimer?

  init(on loop: EventLoop) { self.loop = loop }

  /// Defers the timer of `transfer` and returns true. Returns false if `deadline` is nil, if it is within two seconds
  /// of the transfer's start, or if the list is full. The transfer must then arm any timer that it needs by itself.
  func add(_ transfer: HTTPTransfer, deadline: Instant?) -> Bool {
    guard let deadline, deadline > transfer.startedAt + .seconds(2), transfers.count < Self.capacity else {
      return false
    }
    transfer.deferredIndex = transfers.count
    transfers.append(transfer)
    if timer == nil { timer = loop.schedule(after: Self.delay) { [self] in armAll() } }
    return true
  }

  /// Removes `transfer` if it is in the list. The last element takes its index, so removal takes constant time.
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
