import Clockwork

/// The nodes that went down with one task, weighed as evidence that the task is the cause.
///
/// A node that is replaced at a random moment rarely has a task that just began, so such an **early** loss is strong
/// evidence. Any long task meets **late** losses, which count half. Every loss counts less once the task has run much
/// longer on another node: a task that exhausts a node's memory does so after about the same time everywhere.
struct TaskLosses: Sendable {
  struct Entry: Sendable {
    /// An offset in the `LossHistory`.
    let loss: UInt32
    /// The seconds for which the node is known to have survived the task's start.
    let survived: UInt32
    fileprivate var isOutlived = false

    init(loss: UInt32, survived: UInt32) { (self.loss, self.survived) = (loss, survived) }

    var isLate: Bool { survived >= SchedulerLimits.lateLossSeconds }
    fileprivate var weight: Int { (isLate ? 1 : 2) - (isOutlived ? 1 : 0) }
  }

  /// The latest last.
  private(set) var entries: [Entry] = []
  /// Whether a node went down while the task was alone on trial there.
  private(set) var wasTriedAlone = false
  /// The size of its next trial at most, after one has failed.
  private var companyLimit = UInt32.max

  var isSuspect: Bool { weight >= SchedulerLimits.weightOfSuspect }
  var sufficesToConvict: Bool { weight >= SchedulerLimits.weightOfConvict }

  /// A node that survives the task's start for so long has shown that the task did not cause these losses.
  var trialLength: Duration {
    .seconds(entries.lazy.map(\.survived).max() ?? 0) * SchedulerLimits.survivalFactor
      + .seconds(SchedulerLimits.lateLossSeconds)
  }

  private var weight: Int { entries.reduce(0) { $0 + $1.weight } }

  /// How many suspects may be in its trial. Late losses are mostly chance and their trials are long, so such suspects
  /// do not wait for each other.
  ///
  /// - Parameters:
  ///   - strict: the size of a trial for early losses.
  ///   - share: the size at which all waiting suspects get a trial now.
  func company(strict: Int, share: Int) -> Int {
    let isLikelyGuilty = entries.count { $0.weight > 1 } * 2 >= SchedulerLimits.weightOfSuspect
    return min(isLikelyGuilty ? strict : share, Int(companyLimit))
  }

  /// Ignores a loss that is counted already.
  ///
  /// - Parameter trialSize: how many suspects were on trial there, this one included; nil if it was not on trial.
  mutating func add(_ entry: Entry, trialSize: Int?) {
    guard !entries.contains(where: { $0.loss == entry.loss }) else { return }
    for index in entries.indices
    where entry.isLate && entries[index].survived <= entry.survived / SchedulerLimits.survivalFactor {
      entries[index].isOutlived = true
    }
    entries.removeAll { $0.weight == 0 }
    entries.append(entry)
    guard let trialSize else { return }
    companyLimit = UInt32(max(1, trialSize / (entry.isLate ? 2 : SchedulerLimits.suspectsTriedAlone)))
    wasTriedAlone = wasTriedAlone || trialSize == 1
  }

  /// - Returns: false if it has none of these losses.
  mutating func remove(_ retracted: [UInt32]) -> Bool {
    guard let last = entries.last, entries.contains(where: { retracted.contains($0.loss) }) else { return false }
    entries.removeAll { retracted.contains($0.loss) }
    // A trial that ended with a retracted loss has shown nothing.
    if retracted.contains(last.loss) { (companyLimit, wasTriedAlone) = (.max, false) }
    return true
  }
}
