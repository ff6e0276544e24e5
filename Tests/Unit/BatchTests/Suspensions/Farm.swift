import Batch
import Clockwork
import Messages

/// Simulated nodes in virtual time, on each of which the workers `w` and `v` share a fixed number of processes. The
/// `run` closure decides the outcome and duration of each task.
struct Farm {
  struct Attempt {
    let node: String
    let batch: UUIDv7
    let index: Int
    let at: Instant
  }

  struct Run {
    var error: AttemptError?
    var duration = Duration.milliseconds(300)

    static let good = Run()

    static func failing(
      _ code: ErrorCode = .internal, after duration: Duration = .milliseconds(1), lacking: String = "database"
    ) -> Run {
      let json = #"{"message":"no \#(lacking)\nat line 3"}"#
      return Run(
        error: AttemptError(code: code, json: Array(json.utf8)[...], isRetryable: true, mayHaveActed: true),
        duration: duration)
    }

    static let declining = declining(lacking: "database")

    static func declining(lacking: String) -> Run {
      var run = failing(lacking: lacking)
      run.error!.mayHaveActed = false
      run.error!.hasFailedToLoad = true
      return run
    }
  }

  private struct Work {
    let shard: Shard
    let index: Int
    var run: Run?
    var endsAt = Instant.distantFuture
  }

  var driver = Driver(acknowledges: false)
  var run: (Attempt) -> Run = { _ in .good }
  private(set) var attempts: [Attempt] = []
  private let slots: Int
  private var work: [String: [Work]] = [:]
  private var known: Set<ShardID> = []
  private var nextReport = Instant.zero

  init(_ names: [String] = ["a", "b", "c"], slots: Int = 2, suspendsNodes: Bool = true) {
    self.slots = slots
    driver.scheduler = Scheduler(seed: 1, suspendsNodes: suspendsNodes)
    driver.recounts = false
    for name in names { start(name, process: 1) }
  }

  var problems: [String: String] {
    Dictionary(uniqueKeysWithValues: driver.scheduler.impairedNodes.map { ($0.name, $0.problem.text) })
  }

  func counts(_ batch: UUIDv7) -> TaskCounts? { driver.ended[batch]?.counts }

  func attempts(on node: String, of batch: UUIDv7) -> [Attempt] {
    attempts.filter { $0.node == node && $0.batch == batch }
  }

  /// Reports a node process to the scheduler. Node `c` gets the tag `pool=y`, and all other nodes get `pool=x`.
  mutating func start(_ name: String, process: UInt64) {
    var report = driver.httpReport(name, workers: ["w": slots, "v": slots])
    report.process = process
    report.tags["pool"] = name == "c" ? "y" : "x"
    driver.take(.node(report))
  }

  mutating func breakNodes(_ names: String..., with broken: Run = .failing()) {
    run = { names.contains($0.node) ? broken : .good }
  }

  mutating func submit(_ count: Int, type: String = "w", attempts: Int = 1, hasKeys: Bool = false, pool: String? = nil)
    -> UUIDv7
  {
    let constraint = NodeConstraint(type: type, tags: pool.map { [NodeTag(name: "pool", value: $0)] } ?? [])
    return driver.batch { table in
      for index in 0..<count {
        let key = hasKeys ? TaskKey("key\(index)".utf8) : nil
        table.append(TaskTraits(constraint, key: key), attempts: attempts, repeatable: attempts > 1)
      }
    }
  }

  @discardableResult
  mutating func complete(_ count: Int, type: String = "w", attempts: Int = 1, hasKeys: Bool = false) -> UUIDv7 {
    let batch = submit(count, type: type, attempts: attempts, hasKeys: hasKeys)
    finish(batch)
    return batch
  }

  mutating func finish(_ batch: UUIDv7) { for _ in 0..<100_000 where driver.ended[batch] == nil { step() } }

  mutating func pass(_ duration: Duration) {
    let end = driver.now + duration
    while driver.now < end { step(until: end) }
  }

  /// Advances to the next event, by at least one millisecond. Delivering a message takes one step.
  private mutating func step(until limit: Instant = .distantFuture) {
    let hasMessages = !driver.recalled.isEmpty || driver.open.contains { !known.contains($0.id) }
    let next = min(work.values.joined().map(\.endsAt).min() ?? limit, driver.wakeAt ?? limit, nextReport, limit)
    driver.pass(hasMessages ? .milliseconds(1) : max(.milliseconds(1), next - driver.now))
    let shards = driver.open
    let recalls = exchange(&driver.recalled, with: [:])
    for shard in shards where !known.contains(shard.id) {
      work[shard.node, default: []] += shard.entries.map { Work(shard: shard, index: Int($0.index)) }
    }
    var ends: [ShardID: [AttemptResult]] = [:]
    for node in work.keys.sorted() { advance(node, recalls, &ends) }
    for shard in shards { report(shard, ends[shard.id] ?? []) }
    // A real node's report wakes the scheduler each second.
    guard driver.now >= nextReport else { return }
    nextReport = driver.now + .seconds(1)
    driver.take(.wake)
  }

  private mutating func advance(_ node: String, _ recalls: [ShardID: [Int]], _ ends: inout [ShardID: [AttemptResult]]) {
    var left: [Work] = []
    for var task in work[node] ?? [] {
      if let run = task.run, task.endsAt <= driver.now {
        let outcome = run.error.map(AttemptResult.Outcome.error) ?? .ok([])
        let end = AttemptResult(index: task.index, outcome: outcome, durationMilliseconds: run.duration.inMilliseconds)
        ends[task.shard.id, default: []].append(end)
      } else if task.run == nil, recalls[task.shard.id]?.contains(task.index) == true {
        let error = AttemptError(code: .rejected, json: [], isRetryable: true, mayHaveActed: false, hasBegun: false)
        ends[task.shard.id, default: []].append(AttemptResult(index: task.index, outcome: .error(error)))
      } else {
        if task.run == nil, left.count < slots {
          let attempt = Attempt(node: node, batch: task.shard.batch, index: task.index, at: driver.now)
          attempts.append(attempt)
          task.run = run(attempt)
          task.endsAt = driver.now + task.run!.duration
        }
        left.append(task)
      }
    }
    work[node] = left
  }

  private mutating func report(_ shard: Shard, _ ends: [AttemptResult]) {
    let own = work[shard.node]?.filter { $0.shard.id == shard.id } ?? []
    if !ends.isEmpty { driver.take(.attempts(shard.id, ends)) }
    guard !own.isEmpty else {
      driver.end(shard, .finished)
      return
    }
    let hasStarts = own.contains { $0.run.map { $0.duration } == $0.endsAt - driver.now }
    guard known.insert(shard.id).inserted || hasStarts else { return }
    driver.take(.held(shard.id, own.filter { $0.run == nil }.map { HeldTask(index: $0.index) }))
  }
}
