import Flags
import Job

/// The suggestions that a shell can offer for an operand or a flag's value. They are derived from its placeholder in
/// the help page, such as `FILE|-`, `text|json` or `ID`.
enum Completion: Equatable {
  case nothing
  case files
  case directories
  case words([String])
  /// The first column of the table that the named command prints. Running that command queries the cluster.
  case column(of: String)

  init(_ operand: String) {
    let parts = operand.split(separator: "|").map(String.init)
    switch parts.first {
    case "FILE": self = .files
    case "DIR": self = .directories
    case "ID": self = .column(of: "batches")
    case "NODE": self = .column(of: "nodes")
    case "FIELD": self = .words(ResultField.standardNames)
    case "COMMAND": self = .words(Command.all.map(\.name))
    default:
      // Lowercase ASCII words (a to z) are literal choices, not placeholders.
      let areWords = parts.allSatisfy { $0.utf8.allSatisfy { (0x61...0x7a).contains($0) } }
      self = areWords && !parts.isEmpty ? .words(parts) : .nothing
    }
  }
}

extension Completion {
  /// A shell filter that prints the first column of a table. The names come from other users, so the filter drops any
  /// name with special characters, which the shell could execute as a command.
  static let firstColumn = "awk 'NR > 1 && $1 ~ /^[A-Za-z0-9._:-]+$/ { print $1 }'"
}

extension AnyFlag {
  /// The suggestions for the flag's value; nil for a Boolean flag, which takes none.
  var completion: Completion? { operand.map(Completion.init) }
}

extension Command {
  /// The suggestions for each operand position after the command's name. For example, the usage
  /// `NAME [add FILE|- | close | drop]` yields a name, then one of three words, then a file.
  var operandCompletions: [Completion] {
    let text = operands.filter { !"[]".contains($0) }
    let alternatives = text.split(separator: " | ").map { $0.split(separator: " ").map(String.init) }
    guard let first = alternatives.first else { return [] }
    guard alternatives.count > 1 else { return first.map(completion) }
    // The first alternative begins with the uppercase operands that all alternatives share.
    let common = Array(first.prefix { $0 == $0.uppercased() })
    let branches = [Array(first.dropFirst(common.count))] + alternatives.dropFirst()
    let branchOperands = branches.compactMap { $0.count > 1 ? $0[1] : nil }
    return common.map(completion) + [.words(branches.compactMap(\.first))] + branchOperands.prefix(1).map(completion)
  }

  private func completion(_ operand: String) -> Completion {
    ["pool", "queue", "schedule"].contains(name) && operand == "NAME" ? .column(of: "\(name)s") : Completion(operand)
  }
}

/// The shells for which `ignareo completion` can generate a script.
enum CompletionShell: String, CaseIterable {
  case bash, zsh, fish

  var script: String {
    switch self {
    case .bash: BashCompletion.script(Command.all)
    case .zsh: ZshCompletion.script(Command.all)
    case .fish: FishCompletion.script(Command.all)
    }
  }
}
