/// Implements `stop_after` by counting a batch's consecutive responses that deny access (401, 402, or a 403 that is not
/// a rate limit).
///
/// The results of the denied tasks are withheld. If the streak reaches the threshold, the credentials are assumed to be
/// wrong, so the batch pauses and the tasks are queued again. If the streak ends earlier, the withheld errors become
/// the tasks' results.
struct DenialStreak: Sendable {
  /// The length of the streak at which the batch pauses; 0 disables the check.
  var threshold = 0
  private var length = 0
  private var withheld: [TaskEnd] = []

  var isUnderWay: Bool { length > 0 }
  var withheldCount: Int { withheld.count }

  /// Withholds the result of a denied task, and returns whether the batch has to pause.
  mutating func add(_ result: TaskEnd) -> Bool {
    withheld.append(result)
    length += 1
    return length >= threshold
  }

  /// Resets the streak. The caller must then call `takeWithheld`.
  mutating func end() { length = 0 }

  mutating func takeWithheld() -> [TaskEnd] { exchange(&withheld, with: []) }
}
