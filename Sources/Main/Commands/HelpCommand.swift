import Flags

extension Command {
  static let help = Command(
    "help", "[COMMAND]", "this text, or a command's own page",
    details: "`ignareo help tasks http` explains each argument of a task type: http, flow, echo, sleep or fail."
  ) { flags in
    let width = Terminal.outputColumns
    if flags.operands.first == "tasks", let name = flags.operands.dropFirst().first {
      try flags.expectOperands(atMost: 2)
      Terminal.write(try TaskTypePage(builtIn: name).text(width: width))
      return .well
    }
    try flags.expectOperands(atMost: 1)
    Terminal.write(
      try flags.operands.first.map { try Command.named($0).page(width: width) } ?? HelpCommand.overview(width: width))
    return .well
  }
}

enum HelpCommand {
  static var overview: String { overview(width: .max) }

  /// - Parameter width: the columns that there are.
  static func overview(width: Int) -> String {
    var commands = Explained()
    for command in Command.all {
      commands.add(command.name + (command.operands.isEmpty ? "" : " " + command.operands), command.summary)
    }
    return """
      Ignareo runs millions of HTTP requests and other waiting tasks on a cluster of
      nodes that find each other.

        ignareo COMMAND [flags]

      \(commands.text(indent: 2, width: width))
      Client commands find the coordinator at --coordinator URL[,URL…], or
      IGNAREO_COORDINATOR, or http://127.0.0.1:55555. Every flag can come from the
      environment: IGNAREO_ and its name. Data goes to standard output (--json for
      machines), all else to standard error. Exit status: 0 all well, 1 the work failed,
      2 a usage error, 3 the cluster could not be reached, 130 Ctrl-C while following a
      batch, which goes on.

      """
  }
}
