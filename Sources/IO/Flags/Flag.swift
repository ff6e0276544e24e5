/// The declaration of a command-line flag: its name, the kind of value it takes, and its help text.
package struct Flag: Sendable {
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
  /// Whether the flag can also be set by its environment variable. Flags of the same name in different subcommands
  /// share one variable. Set this to false if a value that was exported for another subcommand must not affect this
  /// flag.
  package let readsEnvironment: Bool

  /// The short option, such as `o` for `-o`. Only flags that take a value may have one.
  package let short: Character?

  /// The name of a flag that takes `KEY=VALUE` pairs and for which this flag is a shorthand. For example, if this flag
  /// is `--url` and `keyValueFlag` is `"arg"`, then `--url V` sets `--url` and also acts like `--arg url=V` at the same
  /// position on the command line.
  let keyValueFlag: String?

  package init(
    _ name: String, _ valueKind: ValueKind, _ summary: String, short: Character? = nil, readsEnvironment: Bool = true,
    shorthandFor keyValueFlag: String? = nil
  ) {
    self.keyValueFlag = keyValueFlag
    self.name = name
    self.valueKind = valueKind
    self.summary = summary
    self.short = short
    self.readsEnvironment = readsEnvironment
  }

  /// The name of the flag's environment variable, such as `IGNAREO_DRAIN_TIMEOUT`.
  package var environmentVariable: String {
    "IGNAREO_" + String(name.map { $0 == "-" ? "_" : Character($0.uppercased()) })
  }

  /// The flag's syntax for help text, such as `--name NAME`, `--json` or `--tag K=V...`.
  package var usage: String {
    let names = (short.map { "-\($0), " } ?? "") + "--\(name)"
    return switch valueKind {
    case .boolean: names
    case .value(let valueName): "\(names) \(valueName)"
    case .list(let valueName), .repeated(let valueName): "\(names) \(valueName)..."
    }
  }

  /// Formats the flags as a two-column table for a help page.
  package static func table(_ flags: [Flag], width: Int = HelpTable.maxHelpWidth) -> String {
    var table = HelpTable()
    for flag in flags { table.add(flag.usage, flag.summary) }
    return table.text(indent: 2, width: width)
  }
}
