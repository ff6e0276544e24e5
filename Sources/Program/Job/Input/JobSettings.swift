import Batch
import Fetch
import JSON
import Messages

/// Records the settings with which a job's tasks were sent, so that a rerun can detect that the user has changed one,
/// such as `--timeout` or an expired token. The rerun then reports the change, and applies it to the tasks that it
/// retries.
///
/// A job is a resumable command that sends one task for each row of an input file. Only the settings that all of its
/// tasks share are recorded, and only as digests.
///
/// Settings are grouped into categories called roles: credentials, timeout, attempts, proxy, crawl filters, and
/// remedies. A remedy is an `http` argument that a user may change to fix a failure, such as `verify_tls`.
struct JobSettings: Equatable, Sendable {
  typealias Role = TaskParts.Role

  /// For each role, its key in the stored JSON and its label in messages. Remedies have no label, because messages list
  /// them by argument name.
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

  /// The digest of the `ignore_checks` argument, which disables built-in tests of the response; nil if it is not
  /// recorded.
  var ignoredChecks: Digest? { digests[.remedies]?[CheckSet.argument] }
  /// The digest of the `ok_if` argument, the user's condition for success; nil if it is not recorded.
  var condition: Digest? { digests[.remedies]?[SuccessCondition.argument] }

  /// Whether the role's settings have changed. False if either side has not recorded the role.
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

  /// Returns the changes that turn these (old) settings into the current ones in `values`. The coordinator applies
  /// those changes to the stored tasks that it retries.
  func amendment(to values: [Role: JSONValue]) -> TaskAmendment {
    let new = JobSettings(values: values)
    // For a role with a single setting, returns the value to set, JSON null to remove the setting, or nil to leave it
    // unchanged.
    func changed(_ role: Role) -> JSONValue? {
      let value = values[role]?.members?.first?.value
      // If the old value is unknown, set the current one, if any. Otherwise act only on a difference, where a missing
      // current value means that the user has removed the setting.
      return digests[role] == nil ? value : differs(in: role, from: new) ? value ?? .null : nil
    }
    var amendment = TaskAmendment()
    amendment.timeout = changed(.timeout)
    amendment.proxy = changed(.proxy)
    amendment.context = changed(.filters)
    // If the user has removed `--attempts`, the job's default applies again.
    amendment.attempts = changed(.attempts).map { $0.isNull ? .int(JobDescription.defaultAttempts) : $0 }
    let remedies = values[.remedies]?.fields ?? [:]
    // If the old remedies are unknown, set all current ones. Otherwise set or remove only those that have changed.
    for name in digests[.remedies] == nil ? remedies.keys.sorted() : new.changedRemedies(since: self) {
      amendment.setArgument(name, to: remedies[name] ?? .null)
    }
    // Replace each changed credential, identified by its name and the digest of its old value. A credential that the
    // old tasks lacked is not added.
    values[.credentials]?.forEachMember { key, value in
      guard let old = digests[.credentials]?[key.string], old != Digest(value.bytes) else { return }
      amendment.replaceCredential(key.string, hash: old.bits, with: value)
    }
    return amendment
  }
}
