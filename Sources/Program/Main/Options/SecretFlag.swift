import Flags
import Messages

extension AnyFlag {
  /// The values come from the environment, because other users can read a command line.
  static let secret = Flag(
    "secret", .list("NAME", parse: Secrets.init(variables:)),
    "fill {{$secret.NAME}} from the environment variable NAME; it is masked in results", group: .credentials, rank: 1,
    env: .read)
}

extension Secrets {
  fileprivate init(variables names: [String]) throws(UsageError) {
    var values: [String: String] = [:]
    for name in names {
      guard !name.contains("=") else {
        throw UsageError("takes only a name; put the value into the environment variable of that name")
      }
      guard let value = FlagScanner.environment(name), !value.isEmpty else {
        // Quote the argument only if it looks like a variable name, because the user may have typed `$NAME`, which the
        // shell expands to the secret itself.
        let isName = name.count <= 40 && name.allSatisfy { $0.isUppercase || $0.isNumber || $0 == "_" }
        throw UsageError(
          "the environment variable\(isName ? " \(name)" : "") is not set; export it, and pass its name without $")
      }
      values[name] = value
    }
    do { self = try Secrets(values) } catch { throw UsageError(error.message) }
  }

  /// Throws if the tasks use a secret that was not passed, so that they do not fail individually later.
  ///
  /// - Returns: the names of the secrets that the tasks use.
  @discardableResult
  func check(usedIn tasks: ArraySlice<UInt8>) throws(Failure) -> Set<String> {
    guard Secrets.areUsed(in: tasks) else { return [] }
    let used = Secrets.names(usedIn: tasks)
    guard let name = used.subtracting(names).min() else { return used }
    throw Failure("the tasks use {{$secret.\(name)}}; export \(name) and add --secret \(name)", status: .usage)
  }
}
