import Flags
import Job

/// What a shell can offer for a word, read from the help page's own name for it: `FILE|-`, `text|json`, `ID`.
enum Completion: Equatable {
  case nothing
  case files
  case folders
  case words([String])
  /// The first column of a command's table: the cluster is asked.
  case column(of: String)

  init(_ operand: String) {
    let parts = operand.split(separator: "|").map(String.init)
    switch parts.first {
    case "FILE": self = .files
    case "DIR": self = .folders
    case "ID": self = .column(of: "batches")
    case "NODE": self = .column(of: "nodes")
    case "FIELD": self = .words(ResultField.known)
    case "COMMAND": self = .words(Command.all.map(\.name))
    default:
      let areWords = parts.allSatisfy { $0.utf8.allSatisfy { (0x61...0x7a).contains($0) } }
      self = areWords && !parts.isEmpty ? .words(parts) : .nothing
    }
  }
}

extension Completion {
  /// Takes the names out of a table. Others chose them: one that is not plain could run as a command in the shell.
  static let firstColumn = "awk 'NR > 1 && $1 ~ /^[A-Za-z0-9._:-]+$/ { print $1 }'"
}

extension Flag {
  /// nil for a toggle.
  var completion: Completion? {
    switch valueKind {
    case .boolean: nil
    case .value(let operand), .list(let operand), .repeated(let operand): Completion(operand)
    }
  }
}

extension Command {
  /// What may stand at each place behind the command's name: of `NAME [add FILE|- | close | drop]` a name, then one of
  /// three words, then a file.
  var places: [Completion] {
    let text = operands.filter { !"[]".contains($0) }
    let ways = text.split(separator: " | ").map { $0.split(separator: " ").map(String.init) }
    guard let first = ways.first else { return [] }
    guard ways.count > 1 else { return first.map(completion) }
    // The first way begins with what is common to all.
    let common = Array(first.prefix { $0 == $0.uppercased() })
    let branches = [Array(first.dropFirst(common.count))] + ways.dropFirst()
    let rest = branches.compactMap { $0.count > 1 ? $0[1] : nil }
    return common.map(completion) + [.words(branches.compactMap(\.first))] + rest.prefix(1).map(completion)
  }

  private func completion(_ operand: String) -> Completion {
    ["pool", "queue"].contains(name) && operand == "NAME" ? .column(of: "\(name)s") : Completion(operand)
  }
}

/// The shells that are served.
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
