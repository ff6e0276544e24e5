import Batch
import Fetch
import JSON
import Messages

/// Digests of the settings that all tasks of a job's input share. A rerun compares them to find out what has changed.
///
/// Settings are grouped by role: credentials, timeout, attempts, proxy, crawl filters, and remedies. Remedies are
/// arguments that error messages suggest as a fix, such as `verify_tls`.
struct JobSettings: Equatable, Sendable {
  typealias Role = TaskParts.Role

  /// Each role's key in the stored JSON, and its name in messages.
  private static let roles: [(role: Role, key: String, label: String?)] = [
    (.credentials, "credentials", "the credentials"), (.timeout, "timeout_s", "--timeout"),
    (.attempts, "attempts", "--attempts"), (.proxy, "proxy", "--proxy"), (.filters, "context", "the crawl's filters"),
    (.remedies, "args", nil),
  ]

  /// For each role, the digest of each setting by name. A role is absent if it is unknown, or differs between tasks.
  private var digests: [Role: [String: Digest]] = [:]

  init() {}

  /// - Parameter values: each role's settings, as `TaskParts.object` returns them.
  init(values: [Role: JSONValue]) { digests = values.mapValues { $0.fields.mapValues { Digest($0.bytes) } } }

  init(json: JSONValue?) {
    for (role, key, _) in Self.roles { digests[role] = json?[key]?.fields.compactMapValues { Digest(json: $0) } }
  }

  var json: JSONValue {
    .object { object in
      for (role, key, _) in Self.roles {
        guard let parts = digests[role] else { continue }
        object.object(key) { for name in parts.keys.sorted() { $0.member(name, ifPresent: parts[name]?.text) } }
      }
    }
  }

  /// Whether all tasks have the same credentials.
  var sharesCredentials: Bool { digests[.credentials] != nil }

  var ignoredChecks: Digest? { digests[.remedies]?[CheckSet.argument] }
  var condition: Digest? { digests[.remedies]?[SuccessCondition.argument] }

  func differs(in role: Role, from other: JobSettings) -> Bool {
    guard let own = digests[role], let others = other.digests[role] else { return false }
    return own != others
  }

  /// The names of the changed settings, for messages.
  func changes(since old: JobSettings) -> [String] {
    Self.roles.filter { differs(in: $0.role, from: old) }.compactMap(\.label) + changedRemedies(since: old)
  }

  /// The names of the remedies that have changed; empty if the old or the new remedies are unknown.
  private func changedRemedies(since old: JobSettings) -> [String] {
    guard let own = digests[.remedies], let others = old.digests[.remedies] else { return [] }
    return TaskAmendment.argumentNames.filter { own[$0] != others[$0] }
  }

  /// Returns the changes that a retry must apply to tasks with these settings, so that they get the settings in
  /// `values`.
  func amendment(to values: [Role: JSONValue]) -> TaskAmendment {
    let new = JobSettings(values: values)
    // The role's new value: null to remove the setting, and nil to leave it unchanged.
    func changed(_ role: Role) -> JSONValue? {
      let value = values[role]?.members?.first?.value
      return digests[role] == nil ? value : differs(in: role, from: new) ? value ?? .null : nil
    }
    var amendment = TaskAmendment()
    amendment.timeout = changed(.timeout)
    amendment.proxy = changed(.proxy)
    amendment.context = changed(.filters)
    amendment.attempts = changed(.attempts).map { $0.isNull ? .int(JobDescription.defaultAttempts) : $0 }
    let remedies = values[.remedies]?.fields ?? [:]
    for name in digests[.remedies] == nil ? remedies.keys.sorted() : new.changedRemedies(since: self) {
      amendment.setArgument(name, to: remedies[name] ?? .null)
    }
    values[.credentials]?.forEachMember { key, value in
      guard let old = digests[.credentials]?[key.string], old != Digest(value.bytes) else { return }
      amendment.replaceCredential(key.string, hash: old.bits, with: value)
    }
    return amendment
  }
}
