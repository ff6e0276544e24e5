import Batch
import Clockwork
import Gossip
import JSON
import Loop
import Messages

/// Finds what holds tasks up, and remembers since when each of it does.
///
/// Guarded by: the loop's thread.
final class ProblemWatch {
  /// There may be a million keys: so many are looked at each time, and those again that were the worst.
  private static let keysLookedAt = 2_000
  private static let mostTold = 3

  private let dispatcher: Dispatcher
  private let names: KeyNames
  private var since: [ClusterProblem.Kind: Instant] = [:]
  private var nextKey = 0
  private var worstKeys: [TaskKey] = []
  /// Results that there were at the last look.
  private var results = 0
  /// The members whose `problem` is only a warning.
  private var degradedMembers: [(name: String, cause: String)] = []

  init(_ dispatcher: Dispatcher, _ names: KeyNames) { (self.dispatcher, self.names) = (dispatcher, names) }

  func updateMembers(_ report: NodesReport) {
    degradedMembers = report.members.compactMap { member in
      report.problem(of: member).flatMap { $0.severity == .warning ? (member.name, $0.text) : nil }
    }
  }

  /// To be called every few seconds, whether anybody wants to see it or not: what lasts is known by that alone.
  ///
  /// - Returns: a JSON array of the worst ones.
  func look(at now: Instant) -> [UInt8] {
    let calendar = WallClock.now
    let totals = dispatcher.taskTotals
    let found = [
      constraints(), limits(), nodes(), journal(totals), failures(totals, at: now), outages(), silence(totals),
    ]
    .joined()
    since = Dictionary(found.map { ($0.kind, since[$0.kind] ?? now) }) { first, _ in first }
    let lasting = found.filter { now - (since[$0.kind] ?? now) >= $0.kind.patience }
    var writer = JSONWriter()
    writer.array { array in
      for problem in Self.worst(of: lasting) {
        let age = (now - (since[problem.kind] ?? now)).inNanoseconds / 1_000_000
        problem.write(
          since: Timestamp(milliseconds: calendar.milliseconds - age), in: dispatcher.book, into: &array)
      }
    }
    return writer.bytes
  }

  /// The most severe first. Each kind gets a slot before any gets a second, so that one kind cannot hide the others.
  private static func worst(of problems: [ClusterProblem]) -> [ClusterProblem] {
    let ranked = problems.sorted { ($0.kind.severity, $0.tasks) > ($1.kind.severity, $1.tasks) }
    var kinds: Set<String> = []
    let leaders = ranked.indices.filter { ranked[$0].kind.severity > 0 && kinds.insert(ranked[$0].kind.name).inserted }
    let others = ranked.indices.filter { !leaders.contains($0) }
    return (leaders + others).prefix(mostTold).sorted().map { ranked[$0] }
  }

  private func constraints() -> [ClusterProblem] {
    dispatcher.machine.scheduler.unmetConstraints.map { unmet in
      let constraint = unmet.constraint
      let kind = unmet.hasType ? ClusterProblem.Kind.tags(constraint) : .taskType(constraint.type)
      return ClusterProblem(kind: kind, tasks: unmet.tasks, batch: unmet.batch) {
        $0.member("type", constraint.type)
        guard unmet.hasType else { return }
        $0.object("tags") { object in for tag in constraint.tags { object.member(tag.name, tag.value) } }
      }
    }
  }

  private func limits() -> [ClusterProblem] {
    let scheduler = dispatcher.machine.scheduler
    let (keys, next) = scheduler.throttledKeys(from: nextKey, examining: Self.keysLookedAt)
    let again = worstKeys.filter { key in !keys.contains { $0.key == key } }.compactMap { scheduler.throttledKey($0) }
    let worst = (keys + again).sorted { $0.tasks > $1.tasks }.prefix(Self.mostTold)
    (nextKey, worstKeys) = (next, worst.map(\.key))
    names.learn(worst.map { KeyNames.Example(key: $0.key, batch: $0.batch, index: $0.example) })
    return worst.map { line in
      let name = names[line.key]?.name
      return ClusterProblem(kind: .limit(line.key), tasks: line.tasks, batch: line.batch, endsIn: end(of: line)) {
        $0.member("key", ifPresent: name)
        line.limit.write(into: &$0)
      }
    }
  }

  /// By its rate, and by how long tasks take where only so many run at once.
  private func end(of line: ThrottledKey) -> Double? {
    let byRate = line.limit.ratePerSecond.map { Double(line.tasks) / $0 }
    guard let places = line.limit.concurrency else { return byRate }
    // Of the key: the batch may have others, which take a thousandth of its time.
    let usual = dispatcher.keeper.keys.usualTime(of: line.key, at: dispatcher.loop.now)
    return usual.map { max(Double(line.tasks) * $0 / Double(places), byRate ?? 0) }
  }

  private func nodes() -> [ClusterProblem] {
    let inDoubt = dispatcher.machine.scheduler.nodesInDoubt
    let unreachable = dispatcher.findings.unreachable.prefix(CoordinatorLimits.nodesListed)
      .filter { node in !inDoubt.contains { $0.name == node.name } }
    let busy = inDoubt.map { node in
      ClusterProblem(kind: .node(node.name), tasks: node.tasks) {
        $0.member("node", node.name)
        $0.member("state", node.availability == .slow ? "slow" : "suspect")
      }
    }
    let named = Set(inDoubt.map(\.name) + unreachable.map(\.name))
    let ejected = dispatcher.machine.scheduler.ejectedNodes.filter { !named.contains($0.name) }
    let impaired = dispatcher.machine.scheduler.impairedNodes
      .filter { node in !named.contains(node.name) && !ejected.contains { $0.name == node.name } }
      .prefix(CoordinatorLimits.nodesListed)
    let degraded = degradedMembers.filter { !named.contains($0.name) }
      .prefix(CoordinatorLimits.nodesListed)
    func idle(_ name: String, _ state: String, _ cause: String) -> ClusterProblem {
      ClusterProblem(kind: .node(name), tasks: 0) {
        $0.member("node", name)
        $0.member("state", state)
        $0.member("text", cause)
      }
    }
    return busy + unreachable.map { idle($0.name, "unreachable", $0.cause) }
      + ejected.map { idle($0.name, "ejected", $0.cause) } + impaired.map { idle($0.name, "impaired", $0.problem) }
      + degraded.map { idle($0.name, "degraded", $0.cause) }
  }

  private func journal(_ totals: TaskCounts) -> [ClusterProblem] {
    guard let why = dispatcher.fullBecause ?? dispatcher.book.journal.engine.trouble?.text else { return [] }
    return [ClusterProblem(kind: .journal, tasks: totals.waiting) { $0.member("text", why) }]
  }

  private func failures(_ totals: TaskCounts, at now: Instant) -> [ClusterProblem] {
    func problem(_ kind: ClusterProblem.Kind, _ source: ErrorSource, _ count: Int, tasks: Int) -> ClusterProblem {
      ClusterProblem(kind: kind, tasks: tasks) {
        $0.member("code", source.code)
        $0.member("host", ifPresent: source.host)
        $0.member("http_status", ifPresent: source.httpStatus)
        $0.member("per_minute", count)
      }
    }
    let (tally, unfinished) = (dispatcher.keeper.tally, totals.waiting + totals.running)
    let retries = unfinished > 0 ? tally.frequentRetries(at: now) : []
    return tally.frequentFailures(at: now).map { problem(.errors($0), $0, $1, tasks: $1) }
      + retries.map { problem(.retries($0), $0, $1, tasks: min($1, unfinished)) }
  }

  /// Of the batches that the dashboard lists.
  private func outages() -> [ClusterProblem] {
    var found: [ClusterProblem] = []
    for batch in dispatcher.book.shortList(of: CoordinatorLimits.shownBatches) where batch.outcome == nil {
      let progress = dispatcher.progress(of: batch)
      if let tasks = progress.waiting.byName["dns"], tasks > progress.counts.running {
        found.append(ClusterProblem(kind: .dns(batch.id), tasks: tasks, batch: batch.id))
      }
      if let tasks = progress.waiting.byName["host_down"] {
        found.append(ClusterProblem(kind: .hostDown(batch.id), tasks: tasks, batch: batch.id))
      }
    }
    return found
  }

  private func silence(_ totals: TaskCounts) -> [ClusterProblem] {
    let isQuiet = dispatcher.keeper.tally.total == results
    results = dispatcher.keeper.tally.total
    return isQuiet && totals.running > 0 ? [ClusterProblem(kind: .silence, tasks: totals.running)] : []
  }
}
