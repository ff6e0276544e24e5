import Clockwork
import Loop

/// The memory budget for the responses that a server has not sent yet.
///
/// A body that exists already must be sent, so it is only counted. A handler that is about to load a large one reserves
/// its size first, and waits in order of arrival until that fits. One that never would is granted once all the
/// earlier ones are sent.
///
/// Guarded by: the thread of the server's event loop.
final class ResponseBudget {
  /// One response's part of the budget.
  final class Share {
    private let budget: ResponseBudget
    fileprivate var reservedBytes = 0
    private var unsentBytes = 0
    /// Whether this has a reservation, or has not yet sent the bytes of one.
    fileprivate var isAdmitted = false
    fileprivate var wait: Wait?

    init(of budget: ResponseBudget) { self.budget = budget }

    /// A reservation is for the bytes that become unsent, so they count once.
    fileprivate var bytes: Int { max(reservedBytes, unsentBytes) }

    /// Replaces the reservation. A response thus never waits while it holds one, which could deadlock.
    ///
    /// - Parameter completion: receives false if the wait times out or is ended by `release`.
    func reserve(_ bytes: Int, _ completion: @escaping (_ isGranted: Bool) -> Void) {
      endReservation()
      if budget.waiting.isEmpty, budget.admits(bytes) {
        budget.update(self) { reservedBytes = bytes }
        return completion(true)
      }
      let timer = budget.loop.schedule(after: budget.timeout) { [self] in endReservation() }
      wait = Wait(bytes: bytes, timer: timer, completion: completion)
      budget.waiting.append(self)
    }

    func endReservation() {
      if wait != nil {
        budget.waiting.removeAll { $0 === self }
        endWait(isGranted: false)
      }
      budget.update(self) { reservedBytes = 0 }
      budget.grantWaiting()
    }

    /// - Parameter bytes: the size of the response's backlog. Its buffers are freed only when all of it is sent, so the
    ///   peak counts until then.
    func setUnsent(_ bytes: Int) {
      budget.update(self) { unsentBytes = bytes == 0 ? 0 : max(unsentBytes, bytes) }
      budget.grantWaiting()
    }

    func release() {
      setUnsent(0)
      endReservation()
    }

    /// The completion is deferred, because the caller is in the middle of another response's write.
    fileprivate func endWait(isGranted: Bool) {
      guard let wait = wait.take() else { return }
      wait.timer.cancel()
      budget.loop.schedule(after: .zero) { wait.completion(isGranted) }
    }
  }

  fileprivate struct Wait {
    let bytes: Int
    let timer: LoopTimer
    let completion: (_ isGranted: Bool) -> Void
  }

  private let limit: Int
  private let timeout: Duration
  private let loop: EventLoop
  private(set) var usedBytes = 0
  private var admittedCount = 0
  private var waiting: [Share] = []

  init(limit: Int, timeout: Duration, on loop: EventLoop) {
    self.limit = limit
    self.timeout = timeout
    self.loop = loop
  }

  private func admits(_ bytes: Int) -> Bool { admittedCount == 0 || usedBytes + bytes <= limit }

  private func update(_ share: Share, _ change: () -> Void) {
    usedBytes -= share.bytes
    if share.isAdmitted { admittedCount -= 1 }
    change()
    usedBytes += share.bytes
    share.isAdmitted = share.reservedBytes > 0 || share.isAdmitted && share.bytes > 0
    if share.isAdmitted { admittedCount += 1 }
  }

  private func grantWaiting() {
    while let share = waiting.first, let bytes = share.wait?.bytes, admits(bytes) {
      waiting.removeFirst()
      update(share) { share.reservedBytes = bytes }
      share.endWait(isGranted: true)
    }
  }
}
