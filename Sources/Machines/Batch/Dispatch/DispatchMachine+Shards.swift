import Clockwork
import Messages

/// The life cycle of a shard: read its tasks from the journal, record the intent, send it, receive its results,
/// re-attach (resume the result stream) if the connection breaks, and end it.
///
/// The intent is a journal record, written before sending, that lists the shard's non-repeatable tasks (those that must
/// not run twice). `ways` holds the state of each shard in flight, and `wireID` is the ID by which the node knows the
/// shard.
extension DispatchMachine {
  mutating func prepare(_ shard: Shard, into effects: inout [Effect]) {
    guard nodes[shard.node] != nil else { return tell(.shardEnded(shard.id, .notSent)) }
    ways[shard.id] = ShardWay(shard)
    effects.append(.read(shard))
  }

  /// Whether the shard is still waiting for its tasks to be read from the journal.
  package func awaitsTasks(of id: ShardID) -> Bool { if case .reading? = ways[id]?.phase { true } else { false } }

  /// Handles the tasks read from the journal. Fails those that cannot be sent, requeues those that do not fit in the
  /// request, and sends the others, after recording the intent if one is needed.
  mutating func take(
    _ reading: ShardReading, of id: ShardID, at now: Instant, into effects: inout [Effect]
  ) {
    guard awaitsTasks(of: id), let shard = ways[id]?.shard else { return }
    var entries = shard.entries
    func refuse(_ indexes: [Int], _ error: @autoclosure () -> ArraySlice<UInt8>) {
      guard !indexes.isEmpty else { return }
      let (refused, error) = (Set(indexes), error())
      tell(.attempts(id, indexes.map { AttemptResult(index: $0, outcome: .lostTask(error)) }))
      entries.removeAll { refused.contains(Int($0.index)) }
    }
    refuse(reading.lost, AttemptError.internal(BatchRecovery.lostTaskMessage).json)
    let missing = "the batch does not have the code that this task names; PUT /batches/{id}/code/{hash} stores it"
    refuse(reading.withoutCode, TaskResult.error(.badArguments, missing))
    guard reading.count > 0 else {
      ways[id] = nil
      if !entries.isEmpty { effects.append(.tell(.withheld(shard))) }
      return tell(.shardEnded(id, .withheld))
    }
    if reading.count < entries.count {
      // Reversed to preserve their order, because the scheduler puts each task back at the front of its queue.
      let rest = entries[reading.count...].reversed().map { AttemptResult(index: Int($0.index), outcome: .notBegun) }
      tell(.attempts(id, rest))
      entries.removeSubrange(reading.count...)
    }
    ways[id]?.shard.entries = entries
    ways[id]?.shard.history = nodes[shard.node]?.report.shardHistory
    ways[id]?.wireID = reading.wireID
    guard leaveOut(id, into: &effects), let sent = ways[id]?.shard else { return }
    let intents = sent.unrepeatable
    guard !intents.isEmpty else { return post(id, at: now, into: &effects) }
    ways[id]?.phase = .intending
    effects.append(.intend(sent, wireID: reading.wireID, intents))
  }

  mutating func post(_ id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard leaveOut(id, into: &effects), let shard = ways[id]?.shard, let wireID = ways[id]?.wireID else { return }
    ways[id]?.phase = .posting
    ways[id]?.sentAt = now
    takeover.noteOwn(wireID)
    tell(.transmitted(id))
    let left = scheduler.firstDeadline(of: shard).map { max(.zero, $0 - now) }
    effects.append(.post(shard, wireID: wireID, beginWithin: left))
  }

  /// Removes canceled tasks from the shard before it is sent, because canceling them on the node is not guaranteed to
  /// succeed.
  ///
  /// - Returns: whether any tasks are left to send.
  private mutating func leaveOut(_ id: ShardID, into effects: inout [Effect]) -> Bool {
    guard let way = ways[id], !way.leftOut.isEmpty else { return true }
    ways[id]?.leftOut = []
    let (entries, batch) = (way.shard.entries, way.shard.batch)
    let left = entries.filter { way.leftOut.contains($0.index) }
    guard left.count < entries.count else {
      give(up: id, .recalled, "none of its tasks is still needed", into: &effects)
      return false
    }
    guard !left.isEmpty else { return true }
    ways[id]?.shard.entries = entries.filter { !way.leftOut.contains($0.index) }
    effects.append(.leaveOut(id, left.map(\.index)))
    let intents = left.filter { !$0.isRepeatable }.map(\.index)
    if case .intending = way.phase, !intents.isEmpty { effects.append(.takeBack(batch, intents)) }
    tell(.attempts(id, left.map { AttemptResult(index: Int($0.index), outcome: .notBegun) }))
    return true
  }

  /// Whether the shard is still in flight.
  package func knows(_ id: ShardID) -> Bool { ways[id] != nil }

  // MARK: Responses from the node

  mutating func hear(_ news: ShardNews, of id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard ways[id]?.isOpen == true else { return }
    switch news {
    case .results(let ends):
      ways[id]?.hear(ends.count)
      noteHandedBack(ends, of: id, into: &effects)
      tell(.attempts(id, ends))
    case .held(let tasks):
      ways[id]?.outage.isOver()
      tell(.held(id, tasks))
    case .alive: ways[id]?.outage.isOver()
    case .taken(let number): noteTaken(id, after: number, into: &effects)
    case .unreadable(let index, let why, let isCut):
      guard let index = index ?? scheduler.onlyTask(of: id) else { return give(up: id, .garbled, why, into: &effects) }
      ways[id]?.hear(1)
      let error = AttemptError.internal(
        "the node's result could not be read: it is too long, too deeply nested, or not valid JSON")
      tell(.attempts(id, [AttemptResult(index: index, outcome: .error(error))]))
      guard isCut else { return }
      effects.append(.breakOff(id))
      interrupt(id, why, isRefused: false, at: now, into: &effects)
    case .senseless(let why): give(up: id, .garbled, why, into: &effects)
    case .over(let answer): finish(id, answer, at: now, into: &effects)
    }
  }

  /// Retracts the intent for tasks that the node returned unstarted. No attempt is recorded for such tasks, so the
  /// journal would otherwise show that they may have run.
  private func noteHandedBack(_ ends: [AttemptResult], of id: ShardID, into effects: inout [Effect]) {
    guard ends.contains(where: \.wasHandedBack), let shard = ways[id]?.shard else { return }
    let back = Set(ends.filter(\.wasHandedBack).map { UInt32(clamping: $0.index) })
    // Ignore a duplicate report, because the task may have been sent in another shard since the first one.
    let indexes = shard.unrepeatable.filter { back.contains($0) && scheduler.isOut(Int($0), in: id) }
    if !indexes.isEmpty { effects.append(.takeBack(shard.batch, indexes)) }
  }

  /// Handles the node's confirmation that it has the shard. `number` is how many results the node skips, if it says so.
  private mutating func noteTaken(_ id: ShardID, after number: Int?, into effects: inout [Effect]) {
    ways[id]?.sentAt = nil
    guard case .attaching? = ways[id]?.phase, let shard = ways[id]?.shard else { return }
    if let number, ways[id]?.skip(to: number) == false {
      return give(up: id, .garbled, "it resumes after result \(number), which is impossible", into: &effects)
    }
    guard ways[id]?.outage.isTold == true else { return }
    ways[id]?.outage.isTold = false
    effects.append(.tell(.attached(shard)))
    noteAttached(id, to: shard.node)
  }

  private mutating func finish(
    _ id: ShardID, _ answer: ShardAnswer, at now: Instant, into effects: inout [Effect]
  ) {
    guard let way = ways[id] else { return }
    let isPosting = if case .posting = way.phase { true } else { false }
    switch answer {
    case .whole: end(id, .finished, "", into: &effects)
    case .broken(let why, let isRefused): interrupt(id, why, isRefused: isRefused, at: now, into: &effects)
    case .unsent(let why, let isRefused):
      if isPosting { return end(id, .notSent, why, into: &effects) }
      interrupt(id, why, isRefused: isRefused, at: now, into: &effects)
    case .refused(_, let why, let retryAfter, _, _) where isPosting:
      // Any response to the initial POST other than a result stream means that the node accepted no tasks.
      end(id, retryAfter.map { .refused(retryAfter: $0) } ?? .notSent, why, into: &effects)
    case .refused(let status, let why, _, _, _) where status >= 500 || status == 429:
      interrupt(id, why, isRefused: false, at: now, into: &effects)
    case .refused(404, _, _, _, let history?) where history == recipient(of: way):
      end(id, .notSent, "it never received the shard", into: &effects)
    case .refused(404, _, _, let knowledge, _):
      // The node does not know the shard, so it has restarted or discarded the shard, and the tasks may have run. The
      // exception is a node that remembers every shard it accepted since before this one was sent. Such a node never
      // read the shard, and never will.
      if let sentAt = way.sentAt, let knowledge, knowledge * DispatchLimits.clockAgreement > now - sentAt {
        return end(id, .notSent, "it never received the shard", into: &effects)
      }
      end(id, .died, "it no longer has the shard", into: &effects)
    case .refused(_, let why, _, _, _): end(id, .broken, why, into: &effects)
    }
  }

  /// The ID of the `ShardHistory` (a node process's record of the shards it accepted) of the process that the shard was
  /// sent to. Only that history can prove that the shard never arrived; the history of another process with the same
  /// node name cannot.
  private func recipient(of way: ShardWay) -> UInt64? {
    way.shard.history ?? way.wireID.flatMap { intents.history(of: $0, in: way.shard.batch) }
  }

  // MARK: Re-attaching

  /// Handles a broken request. Schedules a re-attach after a backoff, or ends the shard if no tries are left.
  private mutating func interrupt(
    _ id: ShardID, _ why: String, isRefused: Bool, at now: Instant, into effects: inout [Effect]
  ) {
    guard let shard = ways[id]?.shard else { return }
    let hasLeft = nodes[shard.node]?.leavesBy != nil
    beginOutage(of: id, at: now)
    guard let pause = ways[id]?.outage.next(at: now, isRefused: isRefused, isLast: hasLeft) else {
      return end(id, hasLeft ? .left : isRefused ? .died : .broken, why, into: &effects)
    }
    ways[id]?.phase = .waiting(until: now + pause)
    timers.add(now + pause, .takeUp(id))
    guard ways[id]?.outage.isTold == false else { return }
    ways[id]?.outage.isTold = true
    effects.append(.tell(.detached(shard, why: why)))
    noteDetached(id, from: shard.node)
  }

  mutating func takeUp(_ id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard case .waiting(let due)? = ways[id]?.phase, due <= now else { return }
    attach(id, into: &effects)
  }

  /// Asks the shard's node for the results that have not been received yet.
  mutating func attach(_ id: ShardID, into effects: inout [Effect]) {
    guard let way = ways[id], let wireID = way.wireID else { return }
    ways[id]?.phase = .attaching
    effects.append(.attach(way.shard, wireID: wireID, after: way.heard))
  }

  // MARK: Ending a shard

  /// Aborts the shard's request, which may still be in progress, and ends the shard.
  mutating func give(up id: ShardID, _ end: ShardEnd, _ why: String, into effects: inout [Effect]) {
    effects.append(.breakOff(id))
    self.end(id, end, why, into: &effects)
  }

  mutating func end(_ id: ShardID, _ end: ShardEnd, _ why: String, into effects: inout [Effect]) {
    guard let way = ways.removeValue(forKey: id) else { return }
    let shard = way.shard
    effects.append(.tell(.over(shard, end, why: why)))
    if let wireID = way.wireID {
      switch end {
      case .finished: effects.append(.acknowledge(shard, wireID: wireID))
      case .garbled: effects.append(.forget(wireID: wireID, node: shard.node))
      case .broken, .died, .left, .notSent, .refused, .recalled, .withheld: break
      }
    }
    if end.tookNothing { takeBack(shard, into: &effects) }
    tell(.shardEnded(id, end))
    noteAttached(id, to: shard.node)
    let isDeparted = nodes[shard.node]?.leavesBy != nil || awaitsReturn(of: shard.node)
    if isDeparted, !hasShardOut(shard.node) { endLeave(of: shard.node, into: &effects) }
  }

  /// Retracts the intent for a shard whose tasks certainly did not start, so that a restarted coordinator can still run
  /// them.
  mutating func takeBack(_ shard: Shard, into effects: inout [Effect]) {
    let indexes = shard.unrepeatable
    if !indexes.isEmpty { effects.append(.takeBack(shard.batch, indexes)) }
  }
}

extension Shard {
  /// The indexes of tasks that must not run twice.
  var unrepeatable: [UInt32] { entries.filter { !$0.isRepeatable }.map(\.index) }
}
