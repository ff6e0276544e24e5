/// A client's authorization level for the HTTP API of a cluster member. Each role includes the permissions of the lower
/// ones: `read` < `submit` < `operate`.
package enum AccessRole: String, CaseIterable, Comparable, Sendable {
  /// Allows reading status, batches and results.
  case read
  /// Allows submitting batches and tasks, and changing the client's own batches and tasks.
  case submit
  /// Allows everything, including draining members, managing gossip keys and changing other clients' batches.
  case operate

  package static func < (left: AccessRole, right: AccessRole) -> Bool { left.rank < right.rank }

  private var rank: Int {
    switch self {
    case .read: 0
    case .submit: 1
    case .operate: 2
    }
  }
}

/// The authenticated identity and role of a client.
package struct Caller: Sendable, Equatable {
  /// The name of the client's token or, if it authenticated with a certificate, the member name in that certificate.
  package let name: String
  package let role: AccessRole
  /// The SHA-256 digest of the token, or nil if the client authenticated with a certificate.
  let digest: [UInt8]?

  package var hasToken: Bool { digest != nil }

  init(name: String, role: AccessRole, digest: [UInt8]? = nil) {
    self.name = name
    self.role = role
    self.digest = digest
  }
}
