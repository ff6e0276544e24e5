import Flags

/// A subcommand of the `ignareo` program: its help text, its flags, and the closure that runs it.
struct Command: Sendable {
  let name: String
  /// The operands (positional arguments) as the usage line shows them, such as `FILE|-` or `ID`.
  let operands: String
  let summary: String
  /// Example command lines, which the help page shows above the flags.
  let examples: [String]
  /// Paragraphs of the help page below the flags.
  let details: String
  let flags: [AnyFlag]
  /// Whether the help page lists the flags by `FlagGroup`.
  let groupsFlags: Bool
  /// - Returns: the process's exit code.
  /// - Throws: `UsageError`, `Failure`.
  let run: @Sendable (ScannedFlags) throws -> ExitCode

  init(
    _ name: String, _ operands: String = "", _ summary: String, examples: [String] = [], details: String = "",
    flags: [AnyFlag] = [], groupsFlags: Bool = false, run: @escaping @Sendable (ScannedFlags) throws -> ExitCode
  ) {
    self.name = name
    self.operands = operands
    self.summary = summary
    self.details = details
    self.examples = examples
    self.flags = flags
    self.groupsFlags = groupsFlags
    self.run = run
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
      commands: [
        .submit, .add, .close, .retry, .pause, .resume, .change, .cancel, PurgeCommand.command, .pools, .pool,
      ]),
    Group(heading: "Run a queue", commands: [QueueCommand.list, QueueCommand.queue]),
    Group(heading: "Run a batch periodically", commands: [ScheduleCommand.list, ScheduleCommand.schedule]),
    Group(heading: "Inspect batches", commands: [.batches, .batch, .results, .errors, .report, .why]),
    Group(
      heading: "Operate a cluster",
      commands: [.top, .nodes, .tasks, .drain, .doctor, .backup, .restore, .importJournal, .takeover]),
    Group(heading: "Secure a cluster", commands: [.certs, .token, .keygen, .keys]),
    Group(heading: "Other commands", commands: [.gate, .simulate, .completion, .version, .help]),
  ]

  /// All commands, in the order in which `ignareo help` lists them.
  static let all: [Command] = groups.flatMap { $0.commands }

  /// Maps command names from other tools to Ignareo's equivalents, for the "did you mean" hint. Edit distance alone
  /// would suggest an unrelated command.
  private static let synonyms = ["status": "top", "ps": "batches", "list": "batches", "members": "nodes"]

  /// - Throws: a `UsageError` if the name is unknown. The error suggests the most similar command, if there is one.
  static func named(_ name: String) throws(UsageError) -> Command {
    if let command = all.first(where: { $0.name == name }) { return command }
    let intendedName = synonyms[name] ?? name
    let nearest = all.map { (distance: FlagScanner.editDistance($0.name, intendedName), name: $0.name) }.min { $0 < $1 }
    // Suggest a command only if it is at most two edits away, or half the length of a longer name.
    guard let nearest, nearest.distance <= max(2, name.count / 2) else {
      throw UsageError("no command '\(Table.printable(name))'; `ignareo help` lists them")
    }
    throw UsageError("no command '\(Table.printable(name))'; did you mean '\(nearest.name)'?")
  }

  var flagSections: [(heading: String, flags: [AnyFlag])] {
    let ranked = flags.sorted { $0.position.rank < $1.position.rank }
    let sections = FlagGroup.allCases.map { group in (group.rawValue, ranked.filter { $0.position.group == group }) }
    return (groupsFlags ? sections : [(FlagGroup.common.rawValue, flags)]).filter { !$0.1.isEmpty }
  }

  var page: String { page(width: .max) }

  /// Renders the command's help page.
  ///
  /// - Parameter width: the available width, in terminal columns.
  func page(width: Int) -> String {
    let width = min(width, HelpTable.maxHelpWidth)
    let usageLine = "ignareo \(name)\(operands.isEmpty ? "" : " " + operands)\(flags.isEmpty ? "" : " [flags]")"
    var sections = [usageLine, "\(summary.prefix(1).uppercased())\(summary.dropFirst())."]
    if !examples.isEmpty { sections.append("Examples:\n  " + examples.joined(separator: "\n  ")) }
    for (heading, flags) in flagSections {
      sections.append("\(heading):\n" + String(AnyFlag.table(flags, width: width).dropLast()))
    }
    if case let names = flags.filter({ $0.env == .ignored }).map({ "--\($0.name)" }), !names.isEmpty {
      sections.append("These flags ignore the environment: \(names.sorted().joined(separator: ", ")).")
    }
    if !details.isEmpty { sections.append(details) }
    return HelpTable.wrappingLongLines(sections.joined(separator: "\n\n"), to: width) + "\n"
  }
}

/// Access to a command's operands (positional arguments), with checks of their number.
extension ScannedFlags {
  /// Returns an operand, and throws if it is missing or empty, or if there are more than `count`.
  func operand(_ name: String, at index: Int = 0, of count: Int = 1) throws(UsageError) -> String {
    guard index < operands.count, !operands[index].isEmpty else { throw UsageError(origin: name, reason: "is missing") }
    try expectOperands(atMost: count)
    return operands[index]
  }

  func expectOperands(atMost count: Int) throws(UsageError) {
    guard operands.count > count else { return }
    throw UsageError(origin: "'\(Table.printable(operands[count]))'", reason: "one operand too many")
  }
}
