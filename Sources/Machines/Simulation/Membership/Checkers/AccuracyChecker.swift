import Clockwork

/// Checks the failure detector's accuracy: no running, reachable member is declared dead. Members that a fault has
/// recently affected (`excusedUntil`) or still isolates (`isHelpless`) are exempt.
struct AccuracyChecker {
  private(set) var failures: [Finding] = []

  /// Checks a declaration that `subject` is dead.
  ///
  /// - Parameter areConnected: whether gossip about `subject` can reach `observer`. If not, the declaration is
  ///   legitimate.
  mutating func died(_ subject: VirtualNode, seenBy observer: VirtualNode, at now: Instant, areConnected: Bool) {
    guard subject.condition == .running, subject.excusedUntil < now, !subject.isHelpless, areConnected else { return }
    let text = "\(observer.name) took \(subject.name) for dead at \(now.nanoseconds / 1_000_000) ms, but it was running"
    failures.append(Finding(checker: "accuracy", text: text))
  }
}
