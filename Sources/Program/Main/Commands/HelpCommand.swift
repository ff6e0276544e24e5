import Flags

/// `ignareo help`, which shows the overview, a command's help page or a task type's help page.
extension Command {
  static let help = Command(
    "help", "[COMMAND]", "shows this overview, or the help of one command",
    examples: ["ignareo help run", "ignareo help tasks http"],
    details: "`ignareo help tasks http` explains each argument of a task type: http, flow, echo, sleep or fail."
  ) { flags in
    let width = min(Terminal.outputColumns, HelpTable.maxHelpWidth)
    if flags.operands.first == "tasks", let name = flags.operands.dropFirst().first {
      try flags.expectOperands(atMost: 2)
      Terminal.write(try TaskTypePage(builtIn: name).text(width: width))
      return .success
    }
    try flags.expectOperands(atMost: 1)
    Terminal.write(
      try flags.operands.first.map { try Command.named($0).page(width: width) } ?? HelpCommand.overview(width: width))
    return .success
  }
}

enum HelpCommand {
  static var overview: String { overview(width: .max) }

  /// Renders the overview of all commands.
  ///
  /// - Parameter width: the available width, in terminal columns.
  static func overview(width: Int) -> String {
    let width = min(width, HelpTable.maxHelpWidth)
    let widestName = Command.all.map { $0.name.count }.max() ?? 0
    let groups = Command.groups.map { group -> String in
      var table = HelpTable()
      for command in group.commands { table.add(Table.pad(command.name, widestName, .left), command.summary) }
      return "\(group.heading):\n\(table.text(indent: 2, width: width))"
    }
    let listing = groups.joined(separator: "\n")
    let text = """
      Ignareo runs millions of HTTP requests and other I/O-bound tasks, on one machine or a cluster.

      Examples:
        ignareo run urls.txt -o out.csv                     fetch a list of URLs
        ignareo crawl https://docs.example/ -o pages.csv    crawl a site
        ignareo up                                          start a cluster on this machine
        ignareo submit urls.txt -o out.csv                  run a batch on that cluster

      Usage: ignareo COMMAND [flags]
      `ignareo help COMMAND` shows a command's operands, examples and flags.

      \(listing)
      Client commands connect to --coordinator URL[,URL…], IGNAREO_COORDINATOR or http://127.0.0.1:55555.
      Flags can also be set in the environment: --log-level is IGNAREO_LOG_LEVEL.
      Data goes to standard output (--json for scripts), everything else to standard error.
      Exit status: 0 success, 1 the work failed, 2 usage error, 3 cluster unreachable, 130 Ctrl-C while following a \
      batch (the batch keeps running).

      """
    return HelpTable.wrappingLongLines(text, to: width)
  }
}
