/// The declaration of a command-line flag, with the parser of its value. `ScannedFlags` reads a flag by this object, so
/// two commands can give one name different meanings.
///
/// Guarded by: nothing, because it is immutable.
package final class Flag<Value>: AnyFlag, @unchecked Sendable {
  let parser: FlagParser<Value>

  package init(
    _ name: String, _ parser: FlagParser<Value>, _ summary: String, short: Character? = nil,
    shorthandFor keyValueFlag: String? = nil, group: FlagGroup = .common, rank: Int = .max, env: Environment
  ) {
    self.parser = parser
    super.init(name, parser.kind, summary, short, keyValueFlag, (group, rank), env, original: nil)
  }
}

/// A type-erased `Flag`, for the scanner, help pages and completions. Shared flags are its static members, each
/// declared in the file that interprets it.
///
/// Guarded by: nothing, because it is immutable.
package class AnyFlag: @unchecked Sendable {
  /// Whether the flag can also be set by its environment variable. Flags of one name share one variable, so a flag
  /// ignores it if it may have been exported for another command or purpose.
  package enum Environment: Sendable { case read, ignored }

  /// The kind of value that a flag takes. The associated string is the value's name in help text, such as `NAME`.
  package enum ValueKind: Sendable, Equatable {
    /// A boolean flag such as `--json`, which is true when present.
    case boolean
    /// A flag with one value, such as `--name NAME`. If it is repeated, the last value wins.
    case value(String)
    /// A repeatable flag whose values are split at commas: `--join A,B --join C`.
    case list(String)
    /// A repeatable flag whose values are not split: `--worker NAME=COMMAND`. Its environment variable holds one value
    /// per line.
    case repeated(String)
  }

  /// The long name without the leading dashes, such as `drain-timeout`.
  package let name: String
  package let valueKind: ValueKind
  /// The description in help text.
  package let summary: String
  /// The flag's position in a help page that has groups. Flags without a rank come last, in the command's order.
  package let position: (group: FlagGroup, rank: Int)
  package let env: Environment
  /// The short option, such as `o` for `-o`. Only flags that take a value may have one.
  package let short: Character?
  /// The name of a flag that takes `KEY=VALUE` pairs and for which this flag is a shorthand. For example, if this flag
  /// is `--url` and `keyValueFlag` is `"arg"`, then `--url V` sets `--url` and also acts like `--arg url=V` at the same
  /// position on the command line.
  let keyValueFlag: String?
  /// The declaration that `described(as:)` has copied.
  let original: AnyFlag?

  fileprivate init(
    _ name: String, _ valueKind: ValueKind, _ summary: String, _ short: Character?, _ keyValueFlag: String?,
    _ position: (FlagGroup, Int), _ env: Environment, original: AnyFlag?
  ) {
    self.name = name
    self.valueKind = valueKind
    self.summary = summary
    self.short = short
    self.keyValueFlag = keyValueFlag
    self.position = position
    self.env = env
    self.original = original
  }

  /// Returns the same flag with another help text.
  package func described(as summary: String) -> AnyFlag {
    AnyFlag(name, valueKind, summary, short, keyValueFlag, position, env, original: original ?? self)
  }

  /// The name of the flag's environment variable, such as `IGNAREO_DRAIN_TIMEOUT`.
  package var environmentVariable: String {
    "IGNAREO_" + String(name.map { $0 == "-" ? "_" : Character($0.uppercased()) })
  }

  /// The name of the flag's value in help text; nil for a boolean flag.
  package var operand: String? {
    switch valueKind {
    case .boolean: nil
    case .value(let operand), .list(let operand), .repeated(let operand): operand
    }
  }

  package var isRepeatable: Bool { operand.map { valueKind != .value($0) } ?? false }

  /// The flag's syntax for help text, such as `--name NAME`, `--json` or `--tag K=V...`.
  package var usage: String {
    (short.map { "-\($0), " } ?? "") + "--\(name)" + (operand.map { " " + $0 } ?? "") + (isRepeatable ? "..." : "")
  }

  /// Formats the flags as a two-column table for a help page.
  package static func table(_ flags: [AnyFlag], width: Int = HelpTable.maxHelpWidth) -> String {
    var table = HelpTable()
    for flag in flags { table.add(flag.usage, flag.summary) }
    return table.text(indent: 2, width: width)
  }
}
