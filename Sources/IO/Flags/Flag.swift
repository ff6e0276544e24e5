/// One flag of a command: its name, what it takes, and a line of help.
package struct Flag: Sendable {
  package enum Form: Sendable, Equatable {
    /// `--json`: on when present.
    case toggle
    /// `--name NAME`: the last one counts.
    case value(String)
    /// `--join A,B --join C`: every value, comma lists taken apart.
    case list(String)
    /// `--worker NAME=COMMAND`: every value as it is; the environment gives one a line.
    case repeated(String)
  }

  /// Without the dashes: `drain-timeout`.
  package let name: String
  package let form: Form
  package let summary: String
  /// False for one that another command's variable of the same name must not set.
  package let isFromEnvironment: Bool

  /// `o` for `-o`; only for flags that take a value.
  package let short: Character?

  /// A flag of `K=V` pairs that also gets this one's value: `--url V` is then `--arg url=V`, in the same position.
  let pairFlag: String?

  package init(
    _ name: String, _ form: Form, _ summary: String, short: Character? = nil, isFromEnvironment: Bool = true,
    pairOf pairFlag: String? = nil
  ) {
    self.pairFlag = pairFlag
    (self.name, self.form, self.summary) = (name, form, summary)
    (self.short, self.isFromEnvironment) = (short, isFromEnvironment)
  }

  /// Where the environment may give it: `IGNAREO_DRAIN_TIMEOUT`.
  package var variable: String {
    "IGNAREO_" + String(name.map { $0 == "-" ? "_" : Character($0.uppercased()) })
  }

  /// `--name NAME`, `--json`, `--tag K=V ...`.
  package var usage: String {
    let names = (short.map { "-\($0), " } ?? "") + "--\(name)"
    return switch form {
    case .toggle: names
    case .value(let operand): "\(names) \(operand)"
    case .list(let operand), .repeated(let operand): "\(names) \(operand)..."
    }
  }

  /// The flags as a table of two columns for a help page.
  package static func table(_ flags: [Flag], width: Int = Explained.helpColumns) -> String {
    var table = Explained()
    for flag in flags { table.add(flag.usage, flag.summary) }
    return table.text(indent: 2, width: width)
  }
}
