import Clockwork

/// The losses of one task, weighted as evidence that the task crashes nodes. A loss means that a node went down while
/// it had the task. With enough weight, the task becomes a suspect and runs in a trial (a shard that contains only
/// suspects).
///
/// The weights are:
/// - 2 for an **early** loss, in which the node went down just after the task started. That is rarely a coincidence.
/// - 1 for a **late** loss, because any long task has those by chance.
/// - 1 less for either kind once the task has **outlived** the loss by running much longer on another node. A task that
///   exhausts a node's memory would do so after about the same time on every node.
struct TaskLosses: Sendable {
  struct Entry: Sendable {
    /// The offset of the loss in the batch's `LossHistory`.
    let loss: UInt32
    /// The number of seconds for which the node is known to have stayed alive after the task started.
    let survivedSeconds: UInt32
    /// Whether the task has since run much longer than `survivedSeconds` on another node.
    fileprivate var isOutlived = false

    init(loss: UInt32, survivedSeconds: UInt32) {
      self.loss = loss
      self.survivedSeconds = survivedSeconds
    }

    var isLate: Bool { survivedSeconds >= SchedulerLimits.lateLossSeconds }
    fileprivate var weight: Int { (isLate ? 1 : 2) - (isOutlived ? 1 : 0) }
  }

  /// The losses, oldest first.
  private(set) var entries: [Entry] = []
  /// Whether a node went down while the task was the only suspect in its trial.
  private(set) var wasTriedAlone = false
  /// The maximum size of the task's next trial. It is set when a node goes down during a trial.
  private var trialSizeLimit = UInt32.max

  var isSuspect: Bool { weight >= SchedulerLimits.suspectWeight }
  var isSufficientToReject: Bool { weight >= SchedulerLimits.rejectionWeight }

  /// How long a node must stay alive after the task has started to show that the task did not cause these losses.
  var trialDuration: Duration {
    .seconds(entries.lazy.map(\.survivedSeconds).max() ?? 0) * SchedulerLimits.survivalFactor
      + .seconds(SchedulerLimits.lateLossSeconds)
  }

  private var weight: Int { entries.reduce(0) { $0 + $1.weight } }

  /// Returns the maximum number of suspects in this task's trial. Late losses are mostly coincidence and need long
  /// trials, so suspects with such losses share trials instead of waiting for each other.
  ///
  /// - Parameters:
  ///   - strict: the trial size for suspects with early losses.
  ///   - evenShare: the trial size at which all waiting suspects would get a trial immediately.
  func maxTrialSize(strict: Int, evenShare: Int) -> Int {
    // True if the early losses that still have their full weight of 2 would alone make the task a suspect.
    let isLikelyCause = entries.count { $0.weight > 1 } * 2 >= SchedulerLimits.suspectWeight
    return min(isLikelyCause ? strict : evenShare, Int(trialSizeLimit))
  }

  /// Adds a loss, unless it is already recorded.
  ///
  /// - Parameter trialSize: the number of suspects in the trial, including this task; nil if the task was not in a
  ///   trial.
  mutating func add(_ entry: Entry, trialSize: Int?) {
    guard !entries.contains(where: { $0.loss == entry.loss }) else { return }
    for index in entries.indices
    where entry.isLate && entries[index].survivedSeconds <= entry.survivedSeconds / SchedulerLimits.survivalFactor {
      entries[index].isOutlived = true
    }
    entries.removeAll { $0.weight == 0 }
    entries.append(entry)
    guard let trialSize else { return }
    // Narrow down the culprit: halve the next trial after a late loss, and split it into many after an early loss.
    trialSizeLimit = UInt32(max(1, trialSize / (entry.isLate ? 2 : SchedulerLimits.maxSuspectsTriedAlone)))
    wasTriedAlone = wasTriedAlone || trialSize == 1
  }

  /// Removes losses whose node turned out to be alive.
  ///
  /// - Returns: false if the task has none of these losses.
  mutating func remove(_ retracted: [UInt32]) -> Bool {
    guard let last = entries.last, entries.contains(where: { retracted.contains($0.loss) }) else { return false }
    entries.removeAll { retracted.contains($0.loss) }
    // A trial that ended with a retracted loss proves nothing, so discard its outcome.
    if retracted.contains(last.loss) {
      trialSizeLimit = .max
      wasTriedAlone = false
    }
    return true
  }
}
