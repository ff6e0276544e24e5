import Flags
import HTTP
import JSON
import Messages

/// The parsed flags `--status`, `--code` and `--host`, which select the failed tasks of a batch or queue that a command
/// acts on.
struct RetryFilter: Sendable {
  /// The result statuses, error codes and hosts to match. An empty set matches everything.
  let statuses: Set<String>
  let codes: Set<String>
  let hosts: Set<String>
  /// The filter as URL query parameters, each of the form `name=value`.
  let parameters: [String]

  init(_ flags: ScannedFlags, statuses allowed: [String]) throws(UsageError) {
    try Self.check(flags, "status", allowed)
    try Self.check(flags, "code", ErrorCode.allCases.map(\.rawValue))
    codes = Set(try Self.words("code", in: flags))
    // A task that misses its deadline may end as `cancelled`, so `--code deadline` includes that status.
    let defaultStatuses = codes.contains(ErrorCode.deadline.rawValue) ? ["error", "cancelled"] : ["error"]
    statuses = Set(flags.has("status") ? try Self.words("status", in: flags) : defaultStatuses)
    hosts = Set(try Self.words("host", in: flags).map { $0.lowercased() })
    parameters = ["status", "code", "host"].flatMap { name in
      flags.values(name).map { "\(name)=\(PercentEncoding.encoded($0))" }
    }
  }

  private static func words(_ flag: String, in flags: ScannedFlags) throws(UsageError) -> [String] {
    let words = flags.values(flag).flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }
    guard !words.contains("") else { throw flags.error(flag, "a value is empty; omit the flag to select any \(flag)") }
    return words.map(String.init)
  }

  private static func check(_ flags: ScannedFlags, _ flag: String, _ validValues: [String]) throws(UsageError) {
    for word in try words(flag, in: flags) where !validValues.contains(word) {
      let hint = NearestName.of(word, among: validValues).map { "; did you mean \($0)?" }
      throw flags.error(
        flag, "'\(Table.printable(word))' is not valid\(hint ?? "; use one of \(validValues.joined(separator: ", "))")")
    }
  }
}
