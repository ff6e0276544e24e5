import Coordinator

/// `ignareo coordinator`, which runs a coordinator in this process until it is stopped.
extension Command {
  static let coordinator = Command(
    "coordinator", "", "starts a coordinator, which accepts batches, schedules tasks and stores results",
    examples: ["ignareo coordinator --secure lock --http host-1:55555 --gossip host-1:7946"],
    details: """
      Prints one line on standard output when it is ready: {"event":"ready","role":"coordinator","name":…,"http":…}
      SIGTERM or SIGINT: accepts no new batches, waits for the running ones, leaves the cluster, exits 0.
      """,
    flags: CoordinatorConfiguration.declarations
  ) { flags in
    try flags.expectOperands(atMost: 0)
    return ExitCode(role: CoordinatorRole.run(try CoordinatorConfiguration(flags: flags)))
  }
}
