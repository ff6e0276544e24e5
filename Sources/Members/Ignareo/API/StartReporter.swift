internal import Clockwork
internal import Loop
internal import Messages

/// Decides when a shard reports which of its tasks have not begun.
///
/// The first report acknowledges the shard, and is sent as soon as the loops have picked up its tasks. Later ones are
/// sent only for changes that results do not imply.
/// Guarded by: the pool's loop.
final class StartReporter {
  private let loop: EventLoop
  private let line: StartLine
  private let scan: () -> [HeldTask]?
  private let send: ([HeldTask]) -> Bool
  /// What the coordinator believes, by index; nil until it has the first report.
  @exclusivity(unchecked) private var reported: [Int: HoldReason]?
  private var timer: LoopTimer?
  private var due = Instant.distantFuture
  /// Whether the coordinator sends more only as tasks begin, as it does for non-repeatable ones.
  var isUrgent = false

  /// - Parameters:
  ///   - scan: the held tasks; nil if nobody is listening.
  ///   - send: returns false if the exchange is congested.
  init(
    _ line: StartLine, on loop: EventLoop, scan: @escaping () -> [HeldTask]?, send: @escaping ([HeldTask]) -> Bool
  ) {
    (self.line, self.loop, self.scan, self.send) = (line, loop, scan, send)
  }

  /// The shard has a new reader.
  ///
  /// - Parameter acknowledges: false for an older coordinator, which assumes that all tasks run.
  func begin(acknowledges: Bool) {
    reported = acknowledges ? nil : [:]
    if acknowledges, line.isPickedUp { return schedule(after: .zero) }
    schedule(after: acknowledges ? Limits.heldReportInterval : Limits.heldToldAfter)
  }

  /// The loops have picked up all tasks that they were given, or a watched task has begun.
  func tasksProgressed() {
    guard let reported else { return schedule(after: .zero) }
    if isUrgent, !reported.isEmpty { schedule(after: Limits.startsToldAfter) }
  }

  func taskEnded(_ index: Int) { if reported?.isEmpty == false { reported?[index] = nil } }

  func stop() {
    timer?.cancel()
    due = .distantFuture
  }

  private func schedule(after delay: Duration) {
    guard loop.now + delay < due else { return }
    timer?.cancel()
    due = loop.now + delay
    timer = loop.schedule(at: due) { [weak self] in self?.report() }
  }

  private func report() {
    due = .distantFuture
    // Before the scan, so that a task which begins during it is not missed.
    if isUrgent { line.watchStarts() }
    guard let held = scan() else { return }
    if held.count != reported?.count || held.contains(where: { reported?[$0.index] != $0.reason }) {
      let sorted = HoldReason.allCases.flatMap { reason in
        held.filter { $0.reason == reason }.sorted { $0.index < $1.index }
      }
      guard send(sorted) else { return schedule(after: Limits.heldToldAfter) }
      reported = Dictionary(uniqueKeysWithValues: held.lazy.map { ($0.index, $0.reason) })
    }
    if !held.isEmpty { schedule(after: Limits.heldReportInterval) }
  }
}
