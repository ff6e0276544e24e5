import Clockwork
import Loop

/// Transfers whose timeout is far away and has no timer yet. Most of them end before they get one.
///
/// Guarded by: the loop of its client.
final class DeferredTimers {
  private static let delay = Duration.milliseconds(500)
  /// Bounds the timers that one turn arms.
  private static let capacity = 4_096

  private let loop: EventLoop
  @exclusivity(unchecked) private var transfers: [HTTPTransfer] = []
  @exclusivity(unchecked) private var timer: LoopTimer?

  init(on loop: EventLoop) { self.loop = loop }

  /// Returns false if the transfer has to arm its own timer now.
  func add(_ transfer: HTTPTransfer, deadline: Instant?) -> Bool {
    guard let deadline, deadline > transfer.startedAt + .seconds(2), transfers.count < Self.capacity else {
      return false
    }
    transfer.deferredIndex = transfers.count
    transfers.append(transfer)
    if timer == nil { timer = loop.schedule(after: Self.delay) { [self] in armAll() } }
    return true
  }

  func remove(_ transfer: HTTPTransfer) {
    let index = exchange(&transfer.deferredIndex, with: -1)
    guard index >= 0, case let last = transfers.removeLast(), last !== transfer else { return }
    (transfers[index], last.deferredIndex) = (last, index)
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
