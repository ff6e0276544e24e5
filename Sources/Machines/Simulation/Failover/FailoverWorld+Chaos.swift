import Batch
import Clockwork
import Messages

/// Injects faults and plays the operator. A run is a series of episodes, each with one failure scenario. An episode
/// begins once the primary (the coordinator process that clients use) has claimed all nodes, which makes them reject
/// older processes (fencing).
///
/// With a file-based journal, fencing cannot protect a node that the successor cannot reach, or that has restarted and
/// forgotten both processes. So no node is partitioned, and nodes restart only in situations that the manual documents
/// as safe.
extension FailoverWorld {
  enum Step {
    /// Checks whether one coordinator has claimed all nodes, and repeats until the deadline.
    case settle(deadline: Instant)
    /// Kills and restarts the primary, and then does so `timesLeft` more times.
    case restart(timesLeft: Int)
    case restartNode
    /// Suspends the primary, as a stalled VM would be, and starts a successor.
    case freeze
    /// Resumes the frozen process with this number.
    case thaw(Int)
    /// Decides which of two coordinator processes keeps running, and stops the other.
    case choose(Int, Int)
    /// Takes a backup. It later replaces the primary's data if `isRestored` is true, and is only tested if not.
    case backUp(isRestored: Bool)
    /// Starts a trial process on a backup while the primary keeps running.
    case tryBackup(DataDirectory)
    /// Stops the trial process with this number.
    case endTrial(Int)
    /// Replaces the primary with a process that starts from this backup.
    case restore(DataDirectory)
  }

  /// How long the primary has to claim all nodes after an episode, and at the end to finish its batches.
  private static let settleTimeout = Duration.seconds(300)

  mutating func perform(_ step: Step) {
    switch step {
    case .settle(let deadline): settle(by: deadline)
    case .restart(let timesLeft): restart(timesLeft: timesLeft)
    case .restartNode:
      restart(node: Int.random(in: nodes.indices, using: &generator))
      awaitSettling()
    case .freeze: freeze()
    case .thaw(let number):
      trace.line(now, "-- c\(number) thaws")
      for event in processes[number].backlog.take() ?? [] { deliver(event, to: processes[number]) }
    case .choose(let first, let second): choose(processes[first], processes[second])
    case .backUp(let isRestored):
      trace.line(now, "-- backup")
      let data = processes[primary].data
      heap.plan(
        .step(isRestored ? .restore(data) : .tryBackup(data)), at: time(upTo: generator.happens(0.3) ? 1 : 4_000))
    case .tryBackup(let data):
      // The backup is either a data directory or a copy of a database, in which the trial process wins the election.
      let isDatabase = generator.happens(0.5)
      let trial = start(on: data, isElected: isDatabase, mayBeCopy: isDatabase)
      trial.isTrial = true
      heap.plan(.step(.endTrial(trial.number)), at: time(upTo: 8_000))
    case .endTrial(let number):
      processes[number].isAlive = false
      awaitSettling()
    case .restore(let data): restore(data)
    }
  }

  // MARK: Between episodes

  /// Ends an episode by scheduling the checks that wait for the primary to claim all nodes.
  mutating func awaitSettling() {
    heap.plan(.step(.settle(deadline: now + Self.settleTimeout)), at: now + .milliseconds(500))
  }

  /// Acts as the operator until the primary controls all nodes. Then begins the next episode, or ends the run once all
  /// batches have finished.
  private mutating func settle(by deadline: Instant) {
    let process = processes[primary]
    resumePausedBatches(on: process)
    // A process with outdated data claims no node until an operator orders it to take over.
    if case .stale = process.fence.standing, process.batches.isEmpty {
      deliver(.fence(.takeOver(reusesItems: false)), to: process)
      submit(to: process)
    }
    let token = process.sender.token
    // "c" is the identity that all coordinator processes share.
    // The primary is in charge if it dispatches to all nodes, and each node's claim has its token (unique per process).
    let isInCharge = process.admitted.count == nodes.count && nodes.allSatisfy { $0.claims["c"]?.token == token }
    if isInCharge, episodesLeft > 0 { return beginEpisode() }
    if isInCharge, process.batches.isEmpty { return isOver = true }
    guard now < deadline else {
      fail("liveness", "\(process.name) is \(process.fence.standing) and has \(process.batches.count) batches left")
      return isOver = true
    }
    heap.plan(.step(.settle(deadline: deadline)), at: now + .milliseconds(500))
  }

  private mutating func beginEpisode() {
    episodesLeft -= 1
    submit(to: processes[primary])
    let steps: [Step] = [
      .restart(timesLeft: Int.random(in: 0...2, using: &generator)), .restartNode, .freeze, .freeze,
      .backUp(isRestored: false), .backUp(isRestored: true),
    ]
    heap.plan(.step(steps.randomElement(using: &generator)!), at: time(upTo: 2_000))
  }

  /// Submits a batch of random size, in which about 80% of the tasks are non-repeatable (unsafe to run twice).
  private mutating func submit(to process: FailoverProcess) {
    let id = UUIDv7(at: wallClock, using: &generator)
    var log = TaskLog(id)
    var table = TaskTable()
    let traits = TaskTraits(NodeConstraint(type: FailoverNode.taskType))
    for index in 0..<Int.random(in: 1...12 * nodes.count, using: &generator) {
      let spec = TaskSpec(traits, attempts: 1, isRepeatable: generator.happens(0.2), followsType: false)
      if !spec.isRepeatable { arrivals[TaskID(batch: id, index: index)] = 0 }
      if let chunk = log.append(spec) { process.data.logs[chunk.log, default: .init()].bytes += chunk.bytes }
      table.append(spec)
      statistics.tasks += 1
    }
    trace.line(now, "-- \(table.count) tasks are submitted to \(process.name) as \(id.text)")
    let submission = JournalMachine.Submission(BatchManifest(id: id, createdAt: wallClock), log, table)
    deliver(.journal(.submit(submission, Self.otherRequest)), to: process)
  }

  /// Resumes, as an operator would, the batches that are in doubt (paused because another process may have run their
  /// tasks).
  private mutating func resumePausedBatches(on process: FailoverProcess) {
    for (id, batch) in process.batches.sorted(by: { $0.key < $1.key }) where batch.doubt?.decision == .pending {
      trace.line(now, "-- \(id.text) is resumed on \(process.name)")
      var change = BatchChange()
      change.doubt = batch.doubt
      // The operator does not resend tasks that may already have run, except with the injected bug.
      change.doubt?.decision = fault == .resends ? .resend : .abandon
      process.batches[id]?.doubt = change.doubt
      deliver(.fence(.takeOver(reusesItems: false)), to: process)
      deliver(.journal(.change(id, change, isPaused: false, Self.otherRequest)), to: process)
    }
  }

  // MARK: Episodes

  /// Kills the primary and starts a new process on its data. If `timesLeft` is positive, the new process is killed too,
  /// possibly before it has claimed all nodes.
  private mutating func restart(timesLeft: Int) {
    let old = processes[primary]
    trace.line(now, "-- \(old.name) is killed")
    old.isAlive = false
    if generator.happens(0.5) { old.data.losePower() }
    let next = start(on: old.data)
    next.hasIntactData = true
    primary = next.number
    guard timesLeft > 0 else { return awaitSettling() }
    heap.plan(.step(.restart(timesLeft: timesLeft - 1)), at: time(upTo: 600))
  }

  /// Freezes the primary and starts a successor. The frozen process resumes before, while or after the successor claims
  /// the nodes.
  private mutating func freeze() {
    let first = processes[primary]
    // A successor that is elected through a shared database locks the frozen process out of that database.
    let isElected = generator.happens(0.25)
    trace.line(now, "-- \(first.name) freezes, and a successor starts from \(isElected ? "a database" : "a snapshot")")
    first.backlog = []
    first.hasLostDatabase = isElected
    let second = start(on: first.data, isElected: isElected, mayBeCopy: isElected && generator.happens(0.5))
    second.hasIntactData = isElected
    let thaw = time(upTo: [300, 2_500, 2_500, 6_000].randomElement(using: &generator)!)
    heap.plan(.step(.thaw(first.number)), at: thaw)
    heap.plan(.step(.choose(first.number, second.number)), at: thaw + .seconds(6))
  }

  /// Ends a freeze episode. Checks that fencing has left exactly one of the two processes active, makes that one the
  /// primary, and stops the other.
  private mutating func choose(_ first: FailoverProcess, _ second: FailoverProcess) {
    let active = [second, first].filter { $0.fence.standing == .active }
    if active.count != 1 { fail("one coordinator", "\(active.count) of \(first.name) and \(second.name) are active") }
    primary = (active.first ?? second).number
    for process in [first, second] where process.number != primary { process.isAlive = false }
    awaitSettling()
  }

  /// Replaces the primary with a process that starts from a backup. A plain copy can be recognized as stale only from
  /// what the nodes remember. A copy written by `ignareo restore` is marked as restored, so in that case the nodes may
  /// restart too.
  private mutating func restore(_ backup: DataDirectory) {
    var data = backup
    trace.line(now, "-- \(processes[primary].name) is lost with its disk")
    processes[primary].isAlive = false
    if generator.happens(0.4) {
      data.term?.isRestored = true
      if generator.happens(0.5) { for node in nodes.indices { restart(node: node) } }
    }
    primary = start(on: data).number
    awaitSettling()
  }
}
