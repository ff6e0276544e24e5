/// `stop_after`: counts a batch's consecutive responses that deny access (401, 402, or a 403 that is no rate limit).
///
/// The results of those tasks are withheld. If the streak reaches the threshold, the credentials are at fault: the
/// batch pauses and the tasks run again. If anything else ends it, the errors were the tasks' own.
struct DenialStreak: Sendable {
  /// 0 turns it off.
  var threshold = 0
  private var length = 0
  private var withheld: [TaskEnd] = []

  var isUnderWay: Bool { length > 0 }
  var withheldCount: Int { withheld.count }

  /// Returns whether the batch has to stop.
  mutating func add(_ result: TaskEnd) -> Bool {
    withheld.append(result)
    length += 1
    return length >= threshold
  }

  /// Call `takeWithheld` next.
  mutating func end() { length = 0 }

  mutating func takeWithheld() -> [TaskEnd] { exchange(&withheld, with: []) }
}
