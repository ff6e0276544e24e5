import Clockwork
import Swim

/// Injects faults into the simulated members' processes and into the network between them.
///
/// A member is identified by `number`, and `life` counts its starts. To excuse a member is to let others declare it
/// dead without failing a check. `grace` is the maximum duration of a suspicion, plus a margin. A member is "afflicted"
/// once any fault has affected it. Its backlog holds the inputs that arrived while it was paused.
extension MembershipWorld {
  // MARK: - Processes

  /// Starts a new process for a member, and makes it join the cluster.
  mutating func start(_ number: Int) {
    nodes[number].condition = .running
    nodes[number].life += 1
    nodes[number].wakeAt = nil
    nodes[number].backlog = []
    // In a warm scenario, all members know each other from the start, so a member's first process keeps the machine
    // that was preloaded with them.
    if !scenario.isWarm || nodes[number].life > 1 {
      nodes[number].machine = makeMachine(number, at: nodes[number].address, meta: nodes[number].meta)
      nodes[number].clock = VirtualClock(startedAt: now, keeping: nodes[number].clock)
    }
    feed(.start, to: number)
    // All members join through the first three.
    feed(.join((0..<min(3, nodes.count)).map { VirtualNode.address($0) }), to: number)
  }

  /// - Parameter withOthers: whether other members crash at the same time, which allows a later detection deadline.
  mutating func crash(_ number: Int, withOthers: Bool = false) {
    guard nodes[number].isUp else { return }
    nodes[number].condition = .crashed
    nodes[number].isAfflicted = true
    planCheck(number, isLeave: false, withOthers: withOthers)
    recorder.crashed(number, nodes[number].life, at: now)
  }

  /// Starts a member that is down, at a new address if `elsewhere` is true.
  mutating func restart(_ number: Int, elsewhere: Bool = false) {
    guard !nodes[number].isUp else { return }
    if elsewhere, nodes[number].moves < VirtualNode.maxMoves { nodes[number].moves += 1 }
    let isFirst = nodes[number].condition == .waiting
    start(number)
    if !isFirst { excuse(number, for: grace) }
  }

  mutating func leave(_ number: Int) {
    guard nodes[number].condition == .running else { return }
    nodes[number].isAfflicted = true
    checkers.load.leaves(number)
    feed(.leave, to: number)
    planCheck(number, isLeave: true)
  }

  /// Which deadline applies to a check that all members have noticed a crash or leave.
  enum CheckDeadline {
    /// The documented detection time. The integer is the value of `disturbances` (the count of changes to processes and
    /// the network) when the check was scheduled. The deadline applies only if that count is unchanged.
    case early(Int, isLeave: Bool)
    /// The documented detection time for a crash, plus `grace`.
    case late
  }

  /// Schedules the check that all members have noticed a crash or leave.
  ///
  /// The documented detection time holds only in an otherwise healthy cluster. With other members down or packets lost,
  /// a suspicion may get no confirmations and last until its maximum timeout, and a raised local health multiplier
  /// (Lifeguard) slows probing. A leave message may also be lost, in which case the member is detected like a crashed
  /// one.
  private mutating func planCheck(_ number: Int, isLeave: Bool, withOthers: Bool = false) {
    guard scenario.isChecked else { return }
    let others = nodes.filter { $0.number != number }
    let isOtherwiseHealthy =
      !withOthers && network.isClean && isSettled(without: number)
      && others.allSatisfy { $0.condition == .running && $0.machine.localHealthMultiplier == 0 }
    guard isOtherwiseHealthy else { return planLateCheck(number) }
    let bound = CompletenessChecker.bound(scenario.profile, members: nodes.count, isLeave: isLeave)
    let deadline = CheckDeadline.early(disturbances, isLeave: isLeave)
    heap.plan(.checkGone(number, life: nodes[number].life, deadline), at: now + bound)
  }

  private mutating func planLateCheck(_ number: Int) {
    let bound = CompletenessChecker.bound(scenario.profile, members: nodes.count, isLeave: false)
    heap.plan(.checkGone(number, life: nodes[number].life, .late), at: now + bound + grace)
  }

  /// Checks that all members have noticed a crash or leave. Postpones an early check if another fault has occurred
  /// since.
  mutating func checkGone(_ number: Int, _ deadline: CheckDeadline) {
    if case .early(let count, _) = deadline, count != disturbances { return planLateCheck(number) }
    let hasLeft = if case .early(_, isLeave: true) = deadline { true } else { false }
    checkers.completeness.check(nodes[number], in: nodes, at: now, isLeave: hasLeft)
  }

  mutating func pause(_ number: Int) {
    guard nodes[number].condition == .running else { return }
    disturbances += 1
    nodes[number].condition = .paused
    excuse(number, for: nil)
  }

  /// Resumes a paused member. An overdue timer fires before the member reads any pending response, which is the
  /// worst-case order.
  mutating func resume(_ number: Int) {
    guard nodes[number].condition == .paused else { return }
    nodes[number].condition = .running
    excuse(number, for: grace)
    if let time = nodes[number].wakeAt, time <= now {
      nodes[number].wakeAt = nil
      feed(.wake, to: number)
    }
    readBacklog(number)
  }

  /// The CPU time for handling one datagram. Because of this cost, a process that runs for only a millisecond may not
  /// drain its backlog.
  private static let readingTime = Duration.microseconds(20)

  /// Handles one input from the member's backlog, and schedules the next.
  mutating func readBacklog(_ number: Int) {
    guard nodes[number].condition == .running, !nodes[number].backlog.isEmpty else { return }
    let input = nodes[number].backlog.removeFirst()
    arrive(input, at: number)
    guard !nodes[number].backlog.isEmpty else { return }
    heap.plan(.readBacklog(number, life: nodes[number].life), at: now + Self.readingTime)
  }

  /// The possible durations for which a member runs between two pauses, as in the Lifeguard paper's experiment (section
  /// V.D). In the shortest, a member may send a ping without reading the ack, or suspect a member without gossiping the
  /// suspicion.
  private static let runDurations: [Duration] = [1, 4, 16, 64, 256, 1024].map { .milliseconds($0) }

  /// Starts pausing a random share of the members repeatedly, never member 0. A share of 0 stops the pauses.
  mutating func startRepeatedPauses(_ pausing: Scenario.Pausing) {
    pausingRound += 1
    self.pausing = pausing.share > 0 ? pausing : nil
    guard pausing.share > 0 else { return }
    let count = max(1, Int((pausing.share * Double(nodes.count)).rounded()))
    for number in (1..<nodes.count).shuffled(using: &generator).prefix(count) {
      let delay = generator.jitter(upTo: pausing.duration.upperBound)
      heap.plan(.beginRepeatedPause(number, round: pausingRound), at: now + delay)
      nodes[number].isAfflicted = true
    }
  }

  /// Begins one of a member's repeated pauses. `round` numbers the call of `startRepeatedPauses` that began the series,
  /// and a later call ends the series.
  mutating func beginRepeatedPause(_ number: Int, _ round: Int) {
    guard let pausing, round == pausingRound else { return }
    pause(number)
    let minDuration = pausing.duration.lowerBound
    let maxDuration = pausing.duration.upperBound
    heap.plan(
      .endRepeatedPause(number, round: round), at: now + minDuration + generator.jitter(upTo: maxDuration - minDuration)
    )
  }

  /// Resumes the member, and schedules its next pause.
  mutating func endRepeatedPause(_ number: Int, _ round: Int) {
    resume(number)
    let run = Self.runDurations.randomElement(using: &generator)!
    heap.plan(.beginRepeatedPause(number, round: round), at: now + run)
  }

  /// Changes the metadata that a member gossips about itself. A member that is down uses it at its next start.
  mutating func setMeta(_ number: Int, _ meta: [UInt8]) {
    nodes[number].meta = meta
    guard nodes[number].condition == .running else { return }
    recorder.changed(number, meta, at: now)
    feed(.setMeta(meta), to: number)
  }

  /// Gives each member's clock a random drift, up to the fraction `maxDrift`. Pending timers are rescheduled, because
  /// the clocks will reach their deadlines at different times.
  mutating func drift(_ maxDrift: Double) {
    let limit = Int64(maxDrift * 1_000_000)
    for index in nodes.indices {
      let localDeadline = nodes[index].wakeAt.map { nodes[index].clock.reading(at: $0) }
      nodes[index].clock.setDrift(millionths: Int64.random(in: -limit...limit, using: &generator), at: now)
      if let localDeadline { wake(index, at: localDeadline) }
    }
  }

  // MARK: - Network

  /// Blocks all traffic in one direction between two members.
  mutating func cut(_ from: Int, _ to: Int) { network.setCut(from: from, to: to, true) }

  mutating func restoreLink(_ from: Int, _ to: Int) { network.setCut(from: from, to: to, false) }

  /// Blocks or unblocks datagrams in one direction. Streams are unaffected.
  mutating func mute(_ from: Int, _ to: Int, _ isMuted: Bool) { network.setMuted(from: from, to: to, isMuted) }

  mutating func partition(_ side: Scenario.PartitionSide) {
    // End any earlier partition first, because that excuses all members. They need the excuse, because a member that
    // changes sides meets members that have declared it or others dead.
    heal()
    switch side {
    case .half: network.partition(Set(nodes.indices.shuffled(using: &generator).prefix(nodes.count / 2)))
    case .members(let members): network.partition(Set(members.map { number($0) }))
    }
    for index in nodes.indices { nodes[index].isAfflicted = true }
  }

  /// Ends the partition, if there is one, and excuses all members while the two sides find each other again.
  mutating func heal() {
    guard network.isPartitioned else { return }
    network.heal()
    for index in nodes.indices { excuse(index, for: recovery) }
  }
}
