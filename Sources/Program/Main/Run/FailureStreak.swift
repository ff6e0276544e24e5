import JSON

/// Counts a job's consecutive failed results, in order of arrival, and decides when to stop the job or warn the user.
struct FailureStreak {
  enum Verdict: Equatable {
    /// Stop the job and show this message.
    case stop(String)
    /// Show this message, and let the job continue.
    case advise(String)
  }

  /// If there is no limit, the user is warned when this many results have failed and none has succeeded.
  static let adviceThreshold = 20

  private let limit: Int?
  private var count = 0
  /// False once no result can lead to a verdict.
  private(set) var isWatching = true

  /// - Parameter limit: nil if the job does not stop for failures.
  init(limit: Int?) { self.limit = limit }

  mutating func observe(_ result: JSONValue) -> Verdict? {
    let status = result["status"] ?? .null
    guard isWatching, !status.isString("cancelled") else { return nil }
    guard !status.isString("ok") else {
      count = 0
      // Without a limit, the warning applies only if the job has had no success.
      isWatching = limit != nil
      return nil
    }
    count += 1
    guard count == limit ?? Self.adviceThreshold else { return nil }
    isWatching = false
    let last = Table.printable(result["error"]?["message"]?.string ?? status.string ?? "")
    guard limit != nil else {
      return .advise(
        "the first \(count) requests have all failed (the last: \(last)). Ctrl-C stops the job, and "
          + "--stop-after-failures N would do so by itself")
    }
    return .stop("stopped after \(Quantity.counted(count, "consecutive failure")); the last: \(last)")
  }
}
