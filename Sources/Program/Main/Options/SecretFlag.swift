import Flags
import Messages

/// `--secret NAME`. The value comes from the environment, because other users can read a command line.
enum SecretFlag {
  static let flag = Flag(
    "secret", .list("NAME"), "fill {{$secret.NAME}} from the environment variable NAME; it is masked in results")

  static func secrets(_ flags: ScannedFlags) throws(UsageError) -> Secrets {
    var values: [String: String] = [:]
    for name in flags.values("secret") {
      guard !name.contains("=") else {
        throw flags.error("secret", "takes only a name; put the value into the environment variable of that name")
      }
      guard let value = FlagScanner.environment(name), !value.isEmpty else {
        // Quote the argument only if it looks like a variable name, because the user may have typed `$NAME`, which the
        // shell expands to the secret itself.
        let isName = name.count <= 40 && name.allSatisfy { $0.isUppercase || $0.isNumber || $0 == "_" }
        throw flags.error(
          "secret",
          "the environment variable\(isName ? " \(name)" : "") is not set; export it, and pass its name without $")
      }
      values[name] = value
    }
    do { return try Secrets(values) } catch { throw flags.error("secret", error.message) }
  }

  /// Throws if the tasks use a secret that was not passed, so that they do not fail individually later.
  ///
  /// - Returns: the names of the secrets that the tasks use.
  @discardableResult
  static func check(_ tasks: ArraySlice<UInt8>, against secrets: Secrets) throws(Failure) -> Set<String> {
    guard Secrets.areUsed(in: tasks) else { return [] }
    let used = Secrets.names(usedIn: tasks)
    guard let name = used.subtracting(secrets.names).min() else { return used }
    throw Failure("the tasks use {{$secret.\(name)}}; export \(name) and add --secret \(name)", status: .usage)
  }
}
