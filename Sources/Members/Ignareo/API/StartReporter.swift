internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// Reports to a shard's coordinator which of its tasks are held (have not started yet), when `StartReportMachine` says.
///
/// Guarded by: the task pool's event loop.
final class StartReporter {
  private let loop: EventLoop
  /// The queue in which the shard's tasks wait to start.
  private let queue: StartGroup
  private let scan: () -> [HeldTask]?
  private let send: ([HeldTask]) -> Bool
  @exclusivity(unchecked) private var machine = StartReportMachine()
  private var timer: LoopTimer?

  /// - Parameters:
  ///   - scan: returns the held tasks, or nil if no coordinator is attached to receive a report.
  ///   - send: sends a report, and returns false if the connection is congested.
  init(
    _ queue: StartGroup, on loop: EventLoop, scan: @escaping () -> [HeldTask]?, send: @escaping ([HeldTask]) -> Bool
  ) {
    self.queue = queue
    self.loop = loop
    self.scan = scan
    self.send = send
  }

  var isUrgent: Bool {
    get { machine.isUrgent }
    set { machine.isUrgent = newValue }
  }

  func begin() { wake(at: machine.begin(isPickedUp: queue.isPickedUp, at: loop.now)) }

  func tasksProgressed() { wake(at: machine.tasksProgressed(at: loop.now)) }

  func taskEnded(_ index: Int) { machine.taskEnded(index) }

  func stop() { timer?.cancel() }

  private func wake(at due: Instant?) {
    guard let due else { return }
    timer?.cancel()
    timer = loop.schedule(at: due) { [weak self] in self?.report() }
  }

  private func report() {
    guard machine.wake(at: loop.now) else { return }
    // Subscribes to the next start before the scan, so that a task that starts during the scan is not missed.
    if isUrgent { queue.watchStarts() }
    guard let held = scan() else { return }
    let delivery: StartReportMachine.Delivery =
      machine.report(of: held).map { send($0) ? .sent : .congested } ?? .unneeded
    wake(at: machine.conclude(held, delivery, at: loop.now))
  }
}
