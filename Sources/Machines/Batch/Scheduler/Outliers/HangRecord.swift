import Messages

/// The hosts that hung on a node since its last response, and then responded to another node.
struct HangRecord: Sendable {
  private var hosts: [HostAddress] = []
  private(set) var lastFailure: AttemptError?

  var isEmpty: Bool { lastFailure == nil }

  /// Whether so many hosts make the node the likely cause.
  var isConclusive: Bool { hosts.count >= OutlierLimits.hostsToWarn }

  mutating func recordHang(_ failure: AttemptError) { lastFailure = failure }

  /// - Returns: whether this host makes the record conclusive.
  mutating func recordResponseElsewhere(from host: HostAddress) -> Bool {
    guard !isEmpty, !isConclusive, !hosts.contains(host) else { return false }
    hosts.append(host)
    return isConclusive
  }
}
