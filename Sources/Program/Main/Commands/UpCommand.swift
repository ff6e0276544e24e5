import Clockwork
import Flags
import Glibc
import Loop
import Role

extension Command {
  /// `ignareo up`: starts a local cluster of child processes. Its members (one coordinator and the nodes) share the
  /// memory budget equally.
  static let up = Command(
    "up", "", "starts a coordinator and nodes on this machine, each in its own process",
    examples: ["ignareo up", "ignareo up --nodes 8 --data ignareo-data"],
    details: """
      Prints one line when all members are ready, with the coordinator's URL and the members' process ids.
      Ctrl-C or SIGTERM drains the nodes and then the coordinator, and exits 0. Queued tasks continue at the next start.
      A second signal stops all members immediately.
      If a node dies, it is reported and the others continue. If the coordinator or the last node dies, all stop.
      Other node flags can be set in the environment, such as IGNAREO_CAPACITY.
      """,
    flags: [
      Flag("nodes", .value("N"), "number of nodes (default 3)", env: .read),
      Flag("data", .value("DIR"), "the coordinator's data directory (default ignareo-data)", env: .read),
      Flag(
        "http-port", .value("P"), "the coordinator's port on 127.0.0.1, 0 for a free one (default 55555)", env: .read),
      Flag(
        "allow-host", .list("NAME"), "a host name that browsers may use for the members, such as a proxy's",
        env: .read),
      Flag("memory", .value("SIZE"), "memory budget of all members together (default: half of RAM)", env: .read),
      Flag(
        "log-level", .value("LEVEL"), "log level of all members: debug, info, warning or error (default warning)",
        env: .read),
      Flag("log-format", .value("text|json"), "log format of all members (default text)", env: .read),
      Flag(
        "drain-timeout", .value("SECONDS"),
        "time for all tasks at shutdown (default: 30, but non-restartable ones finish)",
        env: .read),
    ],
    run: runUp)
}

private func runUp(_ flags: ScannedFlags) throws -> ExitCode {
  try flags.expectOperands(atMost: 0)
  let level = try flags["log-level", .choice(of: ClusterOptions.LogLevel.self)] ?? .warning
  let format = try flags["log-format", .choice(of: ClusterOptions.LogFormat.self)] ?? .text
  var plan = LocalCluster.Plan()
  plan.nodes = try flags["nodes", .integer(in: 1...256)] ?? plan.nodes
  plan.httpPort = try flags["http-port", .integer(in: 0...65_535)] ?? plan.httpPort
  plan.dataDirectory = flags.text("data") ?? plan.dataDirectory
  plan.drainTimeout = try flags["drain-timeout", .seconds]
  // The flags that every child process gets.
  plan.sharedFlags = ["--log-level", level.rawValue, "--log-format", format.rawValue]
  if let timeout = plan.drainTimeout { plan.sharedFlags += ["--drain-timeout", "\(timeout.inSeconds)"] }
  let memory = try flags["memory", .size] ?? MachineMemory.bytes / 2
  plan.sharedFlags += ["--memory", "\(max(1, (memory >> 20) / (plan.nodes + 1)))MiB"]
  plan.sharedFlags += flags.values("allow-host").flatMap { ["--allow-host", $0] }
  Signals.block([SIGINT, SIGTERM])
  return try runOnLoop { [plan] loop in await LocalCluster(plan, on: loop).run() }
}
