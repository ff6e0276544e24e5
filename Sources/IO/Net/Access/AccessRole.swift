/// What somebody may do with a member; each role may do what those before it may.
package enum AccessRole: String, CaseIterable, Comparable, Sendable {
  /// See status, batches and results.
  case read
  /// Submit batches and tasks, and change those of one's own.
  case submit
  /// Everything: drain, keys, batches of others.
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

/// Who made a request at a locked server, as was proven.
package struct Caller: Sendable, Equatable {
  /// A token's name, or a member's.
  package let name: String
  package let role: AccessRole
  /// Of his token; nil: he has shown a certificate.
  let digest: [UInt8]?

  package var hasToken: Bool { digest != nil }

  init(name: String, role: AccessRole, digest: [UInt8]? = nil) {
    (self.name, self.role, self.digest) = (name, role, digest)
  }
}
