import Flags
import Ignareo

/// `ignareo node`, which runs a node in this process until it is stopped.
extension Command {
  static let node = Command(
    "node", "", "starts a node, which joins the cluster through gossip and runs tasks",
    examples: ["ignareo node --secure lock --join host-1"],
    details: """
      Prints one line on standard output when it is ready: {"event":"ready","role":"node","name":…,"http":…}
      SIGTERM or SIGINT drains the node: it accepts no new tasks, finishes running ones, leaves the cluster and exits \
      0. A second signal stops it immediately.
      A --worker NAME=COMMAND process reads one line per task of type NAME, {"id":"…","args":…}, and writes one line \
      per result, {"id":"…","value":…} or {"id":"…","error":{"message":"…"}}. Its standard error is logged.
      Memberlist programs without a delegate protocol can join the cluster too; serf and consul agents cannot.
      """,
    flags: NodeConfiguration.declarations
  ) { flags in
    try flags.expectOperands(atMost: 0)
    let configuration = try NodeConfiguration(flags: flags)
    let remark = NodeCommand.remark(flags)
    let status = NodeRole.run(configuration, .builtIn) { node in
      if let remark { node.log(remark) }
    }
    return ExitCode(role: status)
  }
}

enum NodeCommand {
  /// Returns a hint to log if the node was started without `--join`; otherwise nil.
  static func remark(_ flags: ScannedFlags) -> String? {
    guard flags.values("join").isEmpty else { return nil }
    return "without --join this node is a cluster of its own until another member joins it: start a coordinator "
      + "or node with --join and the gossip address on the next line, or start this node with --join and theirs"
  }
}
