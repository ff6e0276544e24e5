internal import Glibc
internal import JSON

/// The command-line parser. It accepts flags with a value (`--name VALUE` or `--name=VALUE`), boolean flags, short
/// options and operands (positional arguments). Everything after `--` is an operand.
///
/// A flag that is not on the command line may be read from its environment variable, such as `IGNAREO_DRAIN_TIMEOUT`
/// for `--drain-timeout`.
package struct FlagScanner {
  private let flags: [String: AnyFlag]

  package init(_ flags: [AnyFlag]) {
    self.flags = Dictionary(flags.map { ($0.name, $0) }) { _, last in last }
  }

  /// Parses a command line.
  ///
  /// - Parameter arguments: the arguments after the program name and the subcommand.
  /// - Throws: a `UsageError` for an unknown flag, a missing value, a value passed to a boolean flag, or a boolean
  ///   flag's environment variable that is neither true nor false.
  package func scan(
    _ arguments: [String], environment: (String) -> String? = FlagScanner.environment
  ) throws(UsageError) -> ScannedFlags {
    var result = ScannedFlags(declared: flags)
    var rest = arguments[...]
    while let argument = rest.popFirst() {
      if argument == "--" {
        result.operands += rest
        break
      }
      guard argument.hasPrefix("-"), argument != "-" else {
        result.operands.append(argument)
        continue
      }
      try parseFlag(longForm(of: argument), &rest, into: &result)
    }
    for flag in flags.values where !result.has(flag) {
      guard flag.env == .read, let text = environment(flag.environmentVariable), !text.isEmpty else { continue }
      try addValue(text, of: flag, from: .environment, into: &result)
    }
    return result
  }

  /// Returns a variable from this process's environment.
  package static func environment(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }

  /// Expands a short option: `-o` becomes `--output`, and `-XPOST` becomes `--method=POST`. Any other argument is
  /// returned unchanged.
  private func longForm(of argument: String) -> String {
    let letter = argument.dropFirst().first
    let value = argument.dropFirst(2)
    // Do not expand a long name that has only one dash. `-output` is then reported as an unknown flag, instead of being
    // read as `-o` with the value `utput`.
    guard let flag = flags.values.first(where: { $0.short != nil && $0.short == letter }),
      flags[String(argument.dropFirst().prefix { $0 != "=" })] == nil
    else { return argument }
    return "--\(flag.name)" + (value.isEmpty || value.first == "=" ? value : "=" + value)
  }

  private func parseFlag(
    _ argument: String, _ rest: inout ArraySlice<String>, into result: inout ScannedFlags
  ) throws(UsageError) {
    let parts = argument.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    guard argument.hasPrefix("--"), let flag = flags[String(parts[0].dropFirst(2))] else {
      throw unknownFlagError(String(parts[0]))
    }
    switch flag.valueKind {
    case .boolean:
      guard parts.count == 1 else { throw UsageError(origin: "flag --\(flag.name)", reason: "takes no value") }
      result.add("true", of: flag, from: .commandLine)
    case .value, .list, .repeated:
      if parts.count == 2 {
        try addValue(String(parts[1]), of: flag, from: .commandLine, into: &result)
      } else if let value = rest.first, !value.hasPrefix("--") {
        rest.removeFirst()
        try addValue(value, of: flag, from: .commandLine, into: &result)
      } else {
        throw UsageError(origin: "flag --\(flag.name)", reason: "needs a value: \(flag.usage)")
      }
    }
  }

  private func addValue(
    _ text: String, of flag: AnyFlag, from origin: ScannedFlags.Origin, into result: inout ScannedFlags
  ) throws(UsageError) {
    switch flag.valueKind {
    case .boolean:
      switch text.lowercased() {
      case "1", "true", "yes", "on": result.add("true", of: flag, from: origin)
      case "0", "false", "no", "off": break
      default: throw UsageError(origin: flag.environmentVariable, reason: "'\(text)' is neither true nor false")
      }
    case .value:
      result.add(text, of: flag, from: origin)
      if let pairs = flag.keyValueFlag.flatMap({ flags[$0] }) {
        result.add("\(flag.name)=\(text)", of: pairs, from: origin)
      }
    case .list:
      for part in text.split(separator: ",") { result.add(String(part), of: flag, from: origin) }
    case .repeated:
      let parts = origin == .environment ? text.split(separator: "\n") : [text[...]]
      for part in parts { result.add(String(part), of: flag, from: origin) }
    }
  }

  /// Returns the error for an unknown flag, with a suggestion if a declared flag has a similar name.
  package func unknownFlagError(_ argument: String) -> UsageError {
    let name = String(argument.drop { $0 == "-" })
    let nearest = flags.keys
      .map { (distance: Self.editDistance($0, name), name: $0) }
      .min { ($0.distance, $0.name) < ($1.distance, $1.name) }
    guard let nearest, name.count > 1, nearest.distance <= max(1, name.count / 3) else {
      return UsageError(origin: "flag \(argument)", reason: "unknown; --help lists them")
    }
    return UsageError(origin: "flag \(argument)", reason: "unknown; did you mean --\(nearest.name)?")
  }

  /// Returns the edit distance, or 1 if `typed` is a nonempty proper prefix of `name`.
  package static func editDistance(_ name: String, _ typed: String) -> Int {
    if !typed.isEmpty, name.hasPrefix(typed) { return name == typed ? 0 : 1 }
    return NearestName.distance(Array(name), Array(typed))
  }
}
