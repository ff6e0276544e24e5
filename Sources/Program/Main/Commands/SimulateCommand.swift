import Flags
import Job
import Simulation

extension Command {
  static let simulate = Command(
    "simulate", "membership | batch | failover", "runs the production state machines in a deterministic simulation",
    examples: [
      "ignareo simulate batch --seed 1 --nodes 5 --runs 3",
      "ignareo simulate membership --scenario partition.txt --trace events.txt",
    ],
    details: """
      membership: the gossip protocol, on many members. batch: the scheduler and the journal of a coordinator, with \
      its nodes, its disk and its clients. failover: two coordinators on copies of one data directory, with chaos \
      drawn from the seed. The same seed, size and scenario give a byte-identical run.
      Scenarios of membership: \(Scenario.names.joined(separator: ", ")).
      Scenarios of batch: \(BatchScenario.names.joined(separator: ", ")), \(DispatchScaling.scenario).
      \(DispatchScaling.scenario) has no faults and no checkers: it measures the CPU time of a coordinator's \
      scheduler and records with 1 to 1000 nodes, each running 1000 tasks per second, and the latency of a \
      one-task batch.
      A scenario can also be a file whose name ends in .txt.
      Exit status: 0 when all checkers pass; 1 when one fails, with the events around the first failure and the \
      command that reproduces it, and 1 when a file's run differs from the record in the file.

      \(Scenario.language)

      \(BatchScenario.language)
      """,
    flags: [
      Flag("seed", .value("S"), "random seed (default: a new one each time, shown in the report)", env: .read),
      Flag("runs", .value("N"), "number of runs, each with the next seed and its own report (default 1)", env: .read),
      Flag("members", .value("N"), "membership: member count, 2 to 10000 (default 5); memory grows as N²", env: .read),
      Flag(
        "nodes", .value("N"),
        "batch: node count, 1 to 100 (default 5); 1 to 1000 for \(DispatchScaling.scenario); 1 to 20 for failover",
        env: .read),
      Flag(
        "beside", .value("MICROSECONDS"),
        "\(DispatchScaling.scenario): extra coordinator CPU time per task (default 0)", env: .read),
      Flag("scenario", .value("NAME"), "scenario to run (default chaos, drawn from the seed)", env: .read),
      Flag(
        "lifeguard", .value("PART"), "membership: Lifeguard mode for slow members: off, paper, stalls or on", env: .read
      ),
      Flag("trace", .value("FILE"), "write every event to FILE, one per line", env: .read),
      Flag("json", .boolean, "print the statistics and failures as one line of JSON", env: .read),
    ]
  ) { flags in
    try flags.expectOperands(atMost: 1)
    guard let simulation = flags.operands.first else {
      throw UsageError("specify membership, batch or failover, as in: ignareo simulate batch")
    }
    switch simulation {
    case "membership": return try SimulateCommand.eachRun(flags) { try SimulateCommand.showMembership(flags, run: $0) }
    case "batch" where flags.text("scenario") == DispatchScaling.scenario:
      return try SimulateCommand.showScaling(flags)
    case "batch":
      return try SimulateCommand.eachRun(flags) {
        try SimulateCommand.show(SimulateCommand.batch(flags, run: $0), flags)
      }
    case "failover":
      return try SimulateCommand.eachRun(flags) {
        try SimulateCommand.show(SimulateCommand.failover(flags, run: $0), flags)
      }
    default:
      throw UsageError(
        origin: "'\(Table.printable(simulation))'", reason: "unknown simulation; use membership, batch or failover")
    }
  }
}

/// Implements `ignareo simulate`, which runs a deterministic simulation from a seed and prints its report.
///
/// A scenario is the script of events and failures to simulate. A checker verifies an invariant during the run. A
/// membership scenario file can also contain a record: the lines that a run with the file's own settings must
/// reproduce.
enum SimulateCommand {
  /// Performs all `--runs` runs, and continues after a run that fails. The runs share one process, because starting a
  /// process takes longer than a small run.
  ///
  /// - Parameter performRun: performs the run with the given zero-based number, and returns whether it passed.
  static func eachRun(_ flags: ScannedFlags, _ performRun: (UInt64) throws -> Bool) throws -> ExitCode {
    let runs = try flags["runs", .integer(in: 1...10_000_000)] ?? 1
    if runs > 1, flags.has("trace") {
      throw flags.error("trace", "traces a single run: pass its --seed, without --runs")
    }
    return try (0..<UInt64(runs)).count(where: performRun) == runs ? .success : .failed
  }

  /// Runs one membership simulation and prints its report.
  ///
  /// - Returns: whether all checkers passed and the run matches the scenario file's record, if that is compared.
  static func showMembership(_ flags: ScannedFlags, run: UInt64) throws -> Bool {
    let (report, expected) = try membership(flags, run: run)
    let passed = try show(report, flags)
    if let mismatchReason = expected?.skipReason {
      Terminal.say("ignareo simulate: the record is not compared: \(mismatchReason)")
    }
    guard let difference = expected?.difference(from: report.record) else { return passed }
    Terminal.say("ignareo simulate: FAILED record: \(difference)")
    return false
  }

  /// Prints the report, and writes the `--trace` file if one was requested.
  ///
  /// - Returns: whether all checkers passed.
  static func show(_ report: some PrintableReport, _ flags: ScannedFlags) throws -> Bool {
    if let path = flags.text("trace") { try write(report, to: path) }
    Terminal.write(flags.has("json") ? report.jsonLine : Array(report.text.utf8))
    return report.passed
  }

  /// Runs one membership simulation. `run` is added to the seed. `expected` is the scenario file's record, if any.
  static func membership(_ flags: ScannedFlags, run: UInt64 = 0) throws -> (report: Report, expected: ExpectedRecord?) {
    try rejectFlags(["nodes", "beside"], of: "batch", flags)
    let explicitSeed = try seed(flags)
    let explicitMembers = try flags["members", .integer(in: MembershipSimulation.sizes)]
    let name = flags.text("scenario") ?? "chaos"
    let file = name.hasSuffix(".txt") ? try read(name, flags) : nil
    let seed = (explicitSeed ?? file?.scenario.seed ?? randomSeed) &+ run
    let members = explicitMembers ?? file?.scenario.members ?? 5
    guard var scenario = file?.scenario ?? Scenario.named(name, seed: seed, members: members) else {
      throw flags.error(
        "scenario", "'\(Table.printable(name))' is not one of \(Scenario.names.joined(separator: ", "))")
    }
    // Remember the gossip settings, to detect below whether `--lifeguard` has changed them.
    let originalProfile = scenario.profile
    if let mode = flags.text("lifeguard") {
      guard scenario.use(lifeguard: mode) else {
        throw flags.error("lifeguard", "'\(Table.printable(mode))' is not one of off, paper, stalls, on")
      }
    }
    if flags.has("trace"), !scenario.isChecked {
      throw flags.error("trace", "the scenario is `unchecked` and has no trace")
    }
    let report = MembershipSimulation.run(seed: seed, members: members, scenario: scenario)
    guard let file, let record = file.record else { return (report, nil) }
    let usesRecordedSettings =
      seed == file.scenario.seed && members == file.scenario.members && originalProfile == scenario.profile
    let mismatchReason =
      "it was recorded with seed \(file.scenario.seed.map(String.init) ?? "(none)"), "
      + "\(file.scenario.members.map(String.init) ?? "(none)") members and the file's own lifeguard"
    return (report, ExpectedRecord(lines: record, path: name, skipReason: usesRecordedSettings ? nil : mismatchReason))
  }

  /// Runs one simulation of a coordinator with its nodes and clients. `run` is added to the seed.
  static func batch(_ flags: ScannedFlags, run: UInt64 = 0) throws -> BatchReport {
    try rejectFlags(["members", "lifeguard"], of: "membership", flags)
    if flags.has("beside") { throw flags.error("beside", "applies only to scenario \(DispatchScaling.scenario)") }
    let seed = try (seed(flags) ?? randomSeed) &+ run
    let nodes = try flags["nodes", .integer(in: BatchSimulation.sizes)] ?? 5
    let name = flags.text("scenario") ?? "chaos"
    let fileScenario = name.hasSuffix(".txt") ? try readBatches(name, flags) : nil
    guard let scenario = fileScenario ?? BatchScenario.named(name, seed: seed) else {
      let names = BatchScenario.names.joined(separator: ", ")
      throw flags.error("scenario", "'\(Table.printable(name))' is not one of \(names)")
    }
    return BatchSimulation.run(seed: seed, nodes: nodes, scenario: scenario)
  }

  /// Runs one simulation of two coordinators that take over from each other. `run` is added to the seed.
  static func failover(_ flags: ScannedFlags, run: UInt64) throws -> FailoverReport {
    try rejectFlags(["members", "lifeguard"], of: "membership", flags)
    try rejectFlags(["beside"], of: "batch", flags)
    guard flags.text("scenario") ?? "chaos" == "chaos" else { throw flags.error("scenario", "failover has only chaos") }
    let nodes = try flags["nodes", .integer(in: FailoverSimulation.sizes)] ?? 5
    return FailoverSimulation.run(seed: try (seed(flags) ?? randomSeed) &+ run, nodes: nodes)
  }

  /// Throws if any of the flags `names` is set, because they apply only to the simulation `simulation`.
  static func rejectFlags(_ names: [String], of simulation: String, _ flags: ScannedFlags) throws(UsageError) {
    for name in names where flags.has(name) { throw flags.error(name, "applies only to `simulate \(simulation)`") }
  }

  /// Writes the run's events to the `--trace` file, one per line.
  static func write(_ report: some SimulationReport, to path: String) throws {
    let file = try OutputFile(path, flag: "trace")
    file.begin()
    for line in report.trace { file.add(Array(line.utf8)[...]) }
    file.flush()
    if let failure = file.failure { throw failure }
  }

  /// The seed of the first run if neither `--seed` nor a scenario file gives one.
  private static let randomSeed = UInt64.random(in: 0..<1_000_000)

  /// Parses `--seed`; nil without the flag.
  static func seed(_ flags: ScannedFlags) throws(UsageError) -> UInt64? {
    try flags["seed", .value("S", expecting: "an integer from 0 to \(UInt64.max)") { UInt64($0) }]
  }
}
