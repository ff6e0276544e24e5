import Clockwork

/// The coordinators (one active, the others standbys) that a command may use, and the failover state that all of the
/// command's requests share.
///
/// Guarded by: the loop's thread, on which commands run.
final class CoordinatorGroup: @unchecked Sendable {
  /// The URLs that the user specified. Never empty.
  let listed: [CoordinatorURL]
  /// How long a command waits for an active coordinator.
  let failoverTimeout: Duration
  /// The coordinator to try first.
  private(set) var preferred: CoordinatorURL
  /// Whether a coordinator, a standby or a proxy has responded. Until then, requests fail without waiting, because the
  /// URL may be wrong.
  private(set) var hasResponded = false
  /// When the current outage began. Requests share this time so that consecutive failing requests do not each wait for
  /// the full timeout.
  private var outageStart: Instant?
  /// The `journal_id` of each coordinator that has reported one. Coordinators with the same ID share a journal.
  var journalIDs: [CoordinatorURL: String] = [:]
  /// Shows the user a message that the command is waiting. Commands that redraw the terminal replace this closure.
  var notify: (String) -> Void = { Terminal.say($0) }

  init(_ listed: [CoordinatorURL], failoverTimeout: Duration = RetryBackoff.defaultTimeout) {
    self.listed = listed
    self.failoverTimeout = failoverTimeout
    preferred = listed[0]
  }

  /// The listed URLs in the format of `--coordinator`.
  var text: String { listed.map(\.description).joined(separator: ",") }

  /// Whether two values of `--coordinator` refer to the same group. One common URL is enough, because coordinators may
  /// be reordered, added or removed.
  static func overlap(_ first: String?, _ second: String?) -> Bool {
    guard let first, let second else { return first == second }
    return !Set(first.split(separator: ",")).isDisjoint(with: second.split(separator: ","))
  }

  /// Records that `url` served a request, which ends any outage.
  func recordActive(_ url: CoordinatorURL) {
    preferred = url
    hasResponded = true
    outageStart = nil
  }

  /// Records that a response from `url` was cut off, so that the next request starts with another coordinator.
  func recordInterruption(_ url: CoordinatorURL) {
    guard url == preferred else { return }
    preferred = listed[listed.firstIndex(of: url).map { ($0 + 1) % listed.count } ?? 0]
  }

  /// Records that no coordinator served a request.
  ///
  /// - Parameter cause: the reason to show to the user, or nil to show nothing.
  /// - Returns: when the outage began.
  func recordOutage(_ cause: String?, at now: Instant) -> Instant {
    if let outageStart { return outageStart }
    hasResponded = true
    outageStart = now
    if let cause, failoverTimeout > .zero {
      notify("waiting up to \(Int(failoverTimeout.inSeconds)) s for a coordinator: \(cause)")
    }
    return now
  }
}

/// One pass of a request over the coordinators. It yields each coordinator once, in the order in which to try them.
struct FailoverRound {
  /// The maximum number of redirect targets that the user did not list. It bounds a chain of redirects.
  private static let maxUnlisted = 4

  private let listed: [CoordinatorURL]
  private var queue: [CoordinatorURL]
  private var unlisted: Set<CoordinatorURL> = []

  init(_ listed: [CoordinatorURL], first: CoordinatorURL) {
    self.listed = listed
    queue = [first] + listed.filter { $0 != first }
    if !listed.contains(first) { unlisted.insert(first) }
  }

  mutating func next() -> CoordinatorURL? { queue.isEmpty ? nil : queue.removeFirst() }

  /// Handles a redirect. A target that the user listed is tried next. Any other target is tried last, because NAT may
  /// make its address unreachable while a listed URL leads to the same coordinator.
  mutating func redirect(to target: CoordinatorURL) {
    if listed.contains(target) {
      if let index = queue.firstIndex(of: target) { queue.insert(queue.remove(at: index), at: 0) }
    } else if unlisted.count < Self.maxUnlisted, unlisted.insert(target).inserted {
      queue.append(target)
    }
  }
}
