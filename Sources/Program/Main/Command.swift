import Flags

/// One command of the program: its words for the help page, its flags, and what it does.
struct Command: Sendable {
  let name: String
  /// What stands behind the name: `FILE|-`, `ID`.
  let operands: String
  let summary: String
  /// Command lines, shown above the flags.
  let examples: [String]
  /// Paragraphs of the help page below the flags.
  let details: String
  let flags: [Flag]
  /// - Returns: how the program ends.
  /// - Throws: `UsageError`, `Failure`.
  let run: @Sendable (ScannedFlags) throws -> ExitCode

  init(
    _ name: String, _ operands: String = "", _ summary: String, examples: [String] = [], details: String = "",
    flags: [Flag] = [], run: @escaping @Sendable (ScannedFlags) throws -> ExitCode
  ) {
    (self.name, self.operands, self.summary, self.details) = (name, operands, summary, details)
    (self.examples, self.flags, self.run) = (examples, flags, run)
  }

  /// The commands under one heading of `ignareo help`.
  struct Group: Sendable {
    let heading: String
    let commands: [Command]
  }

  static let groups: [Group] = [
    Group(heading: "Run a job", commands: [.runJob, .crawl]),
    Group(heading: "Start a cluster", commands: [.node, .coordinator, .up, .local]),
    Group(
      heading: "Submit and control batches",
      commands: [.submit, .add, .close, .retry, .pause, .resume, .change, .cancel, .pools, .pool]),
    Group(heading: "Run a queue", commands: [QueueCommand.list, QueueCommand.queue]),
    Group(heading: "Inspect batches", commands: [.batches, .batch, .results, .errors, .report, .why]),
    Group(
      heading: "Operate a cluster",
      commands: [.top, .nodes, .tasks, .drain, .doctor, .backup, .restore, .importJournal, .takeover]),
    Group(heading: "Secure a cluster", commands: [.certs, .token, .keygen, .keys]),
    Group(heading: "Other commands", commands: [.gate, .simulate, .completion, .version, .help]),
  ]

  /// In the order of the help page.
  static let all: [Command] = groups.flatMap { $0.commands }

  /// What other tools call a command. Their spelling would suggest an unrelated one.
  private static let synonyms = ["status": "top", "ps": "batches", "list": "batches", "members": "nodes"]

  /// - Throws: `UsageError` that names the nearest command.
  static func named(_ name: String) throws(UsageError) -> Command {
    if let command = all.first(where: { $0.name == name }) { return command }
    let meant = synonyms[name] ?? name
    let nearest = all.map { (distance: FlagScanner.editDistance($0.name, meant), name: $0.name) }.min { $0 < $1 }
    guard let nearest, nearest.distance <= max(2, name.count / 2) else {
      throw UsageError("no command '\(Table.printable(name))'; `ignareo help` lists them")
    }
    throw UsageError("no command '\(Table.printable(name))'; did you mean '\(nearest.name)'?")
  }

  var page: String { page(width: .max) }

  /// - Parameter width: the columns that there are.
  func page(width: Int) -> String {
    let width = min(width, HelpTable.maxHelpWidth)
    let head = "ignareo \(name)\(operands.isEmpty ? "" : " " + operands)\(flags.isEmpty ? "" : " [flags]")"
    var sections = [head, "\(summary.prefix(1).uppercased())\(summary.dropFirst())."]
    if !examples.isEmpty { sections.append("Examples:\n  " + examples.joined(separator: "\n  ")) }
    for (heading, flags) in FlagGroup.sections(of: self) {
      sections.append("\(heading):\n" + String(Flag.table(flags, width: width).dropLast()))
    }
    if !details.isEmpty { sections.append(details) }
    return HelpTable.wrappingLongLines(sections.joined(separator: "\n\n"), to: width) + "\n"
  }
}

extension ScannedFlags {
  /// The first so many operands, which all must be there.
  func operands(_ names: String...) throws(UsageError) -> [String] {
    for (place, name) in names.enumerated() where operands.count <= place || operands[place].isEmpty {
      throw UsageError(origin: name, reason: "is missing")
    }
    try expectOperands(atMost: names.count)
    return operands
  }

  /// The one operand that a command takes.
  func operand(_ name: String) throws(UsageError) -> String {
    guard let first = operands.first, !first.isEmpty else { throw UsageError(origin: name, reason: "is missing") }
    try expectOperands(atMost: 1)
    return first
  }

  func expectOperands(atMost count: Int) throws(UsageError) {
    guard operands.count > count else { return }
    throw UsageError(origin: "'\(Table.printable(operands[count]))'", reason: "one operand too many")
  }
}
