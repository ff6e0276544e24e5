import Batch
import Clockwork
import JSON
import Messages

/// Reports the keys whose rate or concurrency limits hold back the most tasks, as informational entries in the
/// cluster's problem list. A key identifies a group of tasks that share a limit, such as all requests to one host.
///
/// Guarded by: the loop's thread.
struct LimitNotices {
  /// There can be a million keys, so each refresh examines only this many, plus the worst keys of the previous refresh.
  private static let maxKeysPerRefresh = 2_000
  private static let maxListedKeys = 3

  private let dispatcher: Dispatcher
  private let registry: BatchRegistry
  private let keeper: ResultKeeper
  /// Maps the scheduler's numeric keys to their names.
  private let keyNames: KeyNames
  /// The position at which the next refresh continues scanning the keys.
  private var nextKey = 0
  private var worstKeys: [TaskKey] = []

  init(dispatcher: Dispatcher, registry: BatchRegistry, keeper: ResultKeeper, keyNames: KeyNames) {
    self.dispatcher = dispatcher
    self.registry = registry
    self.keeper = keeper
    self.keyNames = keyNames
  }

  mutating func all(at now: Instant) -> [ClusterProblem] {
    let scheduler = dispatcher.scheduler
    let (keys, next) = scheduler.throttledKeys(from: nextKey, examining: Self.maxKeysPerRefresh)
    let previousWorst = worstKeys.filter { key in !keys.contains { $0.key == key } }.compactMap {
      scheduler.throttledKey($0)
    }
    let worst = (keys + previousWorst).sorted { $0.tasks > $1.tasks }.prefix(Self.maxListedKeys)
    nextKey = next
    worstKeys = worst.map(\.key)
    keyNames.load(worst.map { KeyNames.Example(key: $0.key, batch: $0.batch, index: $0.example) })
    return worst.map { notice(of: $0, at: now) }
  }

  private func notice(of key: ThrottledKey, at now: Instant) -> ClusterProblem {
    let name = keyNames[key.key]?.name
    var notice = ClusterProblem(
      .limit, .info, of: ClusterProblem.Subject(registry[key.batch].map(BatchLabel.init)), key: key.key,
      tasks: key.tasks,
      message:
        "\(key.tasks.counted("task")) at the limit of \(name ?? "their key"), \(key.limit.formatted(separator: ", "))"
    ) {
      $0.member("key", ifPresent: name)
      key.limit.write(into: &$0)
    }
    notice.endsIn = estimatedSecondsLeft(of: key, at: now)
    return notice
  }

  /// Estimates the seconds until the key's backlog is cleared, from its rate limit and, if it has a concurrency limit,
  /// the typical duration of its tasks.
  private func estimatedSecondsLeft(of key: ThrottledKey, at now: Instant) -> Double? {
    let byRate = key.limit.ratePerSecond.map { Double(key.tasks) / $0 }
    guard let slots = key.limit.concurrency else { return byRate }
    // Use the duration for this key alone, because the batch's other keys may have much faster tasks.
    let medianSeconds = keeper.keys.medianDuration(of: key.key, at: now)
    return medianSeconds.map { max(Double(key.tasks) * $0 / Double(slots), byRate ?? 0) }
  }
}
