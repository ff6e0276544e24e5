import Clockwork

/// The coordinators that a command may use, and what its requests have learned about them.
///
/// Guarded by: the loop's thread, on which commands run.
final class CoordinatorGroup: @unchecked Sendable {
  /// What the user named; never empty.
  let listed: [CoordinatorURL]
  /// How long a command waits for an active coordinator.
  let patience: Duration
  /// The one to try first.
  private(set) var preferred: CoordinatorURL
  /// Whether a coordinator, a standby or a proxy has responded. Until then the URL may be wrong, and nothing waits.
  private(set) var exists = false
  /// Shared, so that requests which fail one after the other do not each wait the whole time.
  private var outageStart: Instant?
  /// The `journal_id` of each coordinator that has reported one.
  var journals: [CoordinatorURL: String] = [:]
  /// Shows that the command is waiting. A command that draws on the terminal replaces it.
  var notify: (String) -> Void = { Terminal.say($0) }

  init(_ listed: [CoordinatorURL], patience: Duration = Patience.limit) {
    (self.listed, self.patience, preferred) = (listed, patience, listed[0])
  }

  /// As `--coordinator` takes it.
  var text: String { listed.map(\.description).joined(separator: ",") }

  /// Whether two values of `--coordinator` name the same group: its members may be reordered, added or removed.
  static func overlap(_ first: String?, _ second: String?) -> Bool {
    guard let first, let second else { return first == second }
    return !Set(first.split(separator: ",")).isDisjoint(with: second.split(separator: ","))
  }

  func recordActive(_ url: CoordinatorURL) { (preferred, exists, outageStart) = (url, true, nil) }

  /// Its response broke off, so the next request begins with another one.
  func recordInterruption(_ url: CoordinatorURL) {
    guard url == preferred else { return }
    preferred = listed[listed.firstIndex(of: url).map { ($0 + 1) % listed.count } ?? 0]
  }

  /// None of them served a request.
  ///
  /// - Parameter cause: nil waits silently.
  /// - Returns: when the outage began.
  func recordOutage(_ cause: String?, at now: Instant) -> Instant {
    if let outageStart { return outageStart }
    (exists, outageStart) = (true, now)
    if let cause, patience > .zero { notify("waiting up to \(Int(patience.inSeconds)) s for a coordinator: \(cause)") }
    return now
  }
}

/// The order in which one request tries the coordinators, each once.
struct FailoverRound {
  /// Bounds a chain of redirects.
  private static let mostUnlisted = 4

  private let listed: [CoordinatorURL]
  private var queue: [CoordinatorURL]
  private var unlisted: Set<CoordinatorURL> = []

  init(_ listed: [CoordinatorURL], first: CoordinatorURL) {
    (self.listed, queue) = (listed, [first] + listed.filter { $0 != first })
    if !listed.contains(first) { unlisted.insert(first) }
  }

  mutating func next() -> CoordinatorURL? { queue.isEmpty ? nil : queue.removeFirst() }

  /// A listed target is next. Another one is last, because behind NAT its address may be unreachable while a listed
  /// URL leads to the same coordinator.
  mutating func redirect(to target: CoordinatorURL) {
    if listed.contains(target) {
      if let index = queue.firstIndex(of: target) { queue.insert(queue.remove(at: index), at: 0) }
    } else if unlisted.count < Self.mostUnlisted, unlisted.insert(target).inserted {
      queue.append(target)
    }
  }
}
