import Clockwork

/// A parsed command line, including the flags that were set by environment variables. It holds each flag's texts and
/// their origin. A subscript parses them, and `has`, `text` and `values` show them as they were given.
package struct ScannedFlags {
  enum Origin { case commandLine, environment }

  private let declared: [String: AnyFlag]
  private var entries: [String: (values: [String], origin: Origin)] = [:]
  /// The positional arguments, in order.
  package var operands: [String] = []

  init(declared: [String: AnyFlag]) { self.declared = declared }

  mutating func add(_ text: String, of flag: AnyFlag, from origin: Origin) {
    entries[flag.name, default: ([], origin)].values.append(text)
  }

  /// A flag that the command does not offer is absent, even if the command has another flag of that name.
  private func entry(_ flag: AnyFlag) -> (values: [String], origin: Origin)? {
    declared[flag.name].flatMap { $0.original ?? $0 === flag.original ?? flag ? entries[flag.name] : nil }
  }

  package subscript<Value>(flag: Flag<Value>) -> Value {
    get throws(UsageError) { try self[flag, flag.parser] }
  }

  package subscript<Value>(flag: AnyFlag, parser: FlagParser<Value>) -> Value {
    get throws(UsageError) {
      do { return try parser.parse(values(flag)) } catch { throw self.error(flag, "\(error)".printable) }
    }
  }

  package func has(_ flag: AnyFlag) -> Bool { entry(flag) != nil }
  package func isOnCommandLine(_ flag: AnyFlag) -> Bool { entry(flag)?.origin == .commandLine }
  package func values(_ flag: AnyFlag) -> [String] { entry(flag)?.values ?? [] }
  /// Returns the flag's last value.
  package func text(_ flag: AnyFlag) -> String? { values(flag).last }

  /// Returns the error `flag --NAME: REASON`, or `IGNAREO_NAME: REASON` if the value came from that variable.
  package func error(_ flag: AnyFlag, _ reason: String) -> UsageError {
    let isFromEnvironment = entry(flag)?.origin == .environment
    return UsageError(origin: isFromEnvironment ? flag.environmentVariable : "flag --\(flag.name)", reason: reason)
  }

  /// Throws an error for the first of `flags` that is set.
  package func refuse(_ flags: [AnyFlag], _ reason: String) throws(UsageError) {
    if let flag = flags.first(where: has) { throw error(flag, reason) }
  }

  /// Like `refuse`, but tolerates a variable, which may be meant for another command.
  package func refuse(onCommandLine flags: [AnyFlag], _ reason: String) throws(UsageError) {
    try refuse(flags.filter(isOnCommandLine), reason)
  }

  // MARK: Reading by name, for a flag that only its own command reads

  private func flag(_ name: String) -> AnyFlag {
    guard let flag = declared[name] else { preconditionFailure("the flag --\(name) is read but not declared") }
    return flag
  }

  package subscript<Value>(name: String, parser: FlagParser<Value>) -> Value {
    get throws(UsageError) { try self[flag(name), parser] }
  }

  package func has(_ name: String) -> Bool { has(flag(name)) }
  package func values(_ name: String) -> [String] { values(flag(name)) }
  package func text(_ name: String) -> String? { text(flag(name)) }
  package func error(_ name: String, _ reason: String) -> UsageError { error(flag(name), reason) }
}
