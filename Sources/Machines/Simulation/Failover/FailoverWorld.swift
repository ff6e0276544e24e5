import Batch
import Clockwork
import Messages

/// The state and event loop of `FailoverSimulation`: coordinator processes, nodes, and a target host that receives the
/// tasks' requests. Checks that no non-repeatable task reaches the host twice.
struct FailoverWorld {
  indirect enum Event {
    /// An event for the coordinator process with this index.
    case coordinator(Int, FailoverProcess.Event)
    /// A request from coordinator process `from` reaches a node. `life` is the node's restart count when the request
    /// was sent.
    case node(Int, life: Int, from: Int, FailoverNode.Request)
    /// A task's request reaches the host.
    case arrives(TaskID)
    case taskEnds(node: Int, life: Int, shard: UUIDv7, index: Int)
    /// An injected fault or an operator's action.
    case step(Step)
  }

  struct TaskID: Hashable {
    let batch: UUIDv7
    let index: Int
  }

  let seed: UInt64
  /// The bug that a test has injected, if any.
  let fault: PlantedFailoverFault?
  var generator: SplitMix64
  var heap = EventHeap<Event>()
  var now = Instant.zero
  var trace = Trace(isEnabled: true)
  var statistics = FailoverStatistics()
  var nodes: [FailoverNode]
  /// Every coordinator process that was started, including dead ones.
  var processes: [FailoverProcess] = []
  /// The index of the process that clients use.
  var primary = 0
  /// The number of failure scenarios still to run.
  var episodesLeft = 4
  var isOver = false
  /// The number of requests that the host has received for each non-repeatable task.
  var arrivals: [TaskID: Int] = [:]
  private var failures: [Finding] = []
  /// The number of trace lines before the first failure.
  private var firstFailure: Int?

  init(seed: UInt64, nodes count: Int, fault: PlantedFailoverFault?) {
    var generator = SplitMix64(seed: seed)
    nodes = (0..<count).map { FailoverNode(name: "n\($0)", capacity: Int.random(in: 1...4, using: &generator)) }
    self.seed = seed
    self.fault = fault
    self.generator = generator
  }

  mutating func run() -> FailoverReport {
    start(on: DataDirectory())
    awaitSettling()
    while !isOver, let (time, event) = heap.pop() {
      now = time
      switch event {
      case .coordinator(let number, let event): deliver(event, to: processes[number])
      case .node(let node, let life, let number, let request): serve(request, of: processes[number], on: node, life)
      case .arrives(let task): arrive(task)
      case .taskEnds(let node, let life, let shard, let index):
        if nodes[node].life == life { endTask(index, of: shard, on: node) }
      case .step(let step): perform(step)
      }
    }
    return FailoverReport(
      seed: seed, nodes: nodes.count, failures: failures, trace: trace.lines, firstFailure: firstFailure,
      digest: trace.digest, statistics: statistics)
  }

  /// Counts a request at the host, regardless of which coordinator sent the task.
  private mutating func arrive(_ task: TaskID) {
    statistics.arrivals += 1
    guard let earlierArrivals = arrivals[task] else { return }
    arrivals[task] = earlierArrivals + 1
    if earlierArrivals > 0 {
      fail("repeats", "non-repeatable task \(task.index) of \(task.batch.text) reaches the host again")
    }
  }

  mutating func fail(_ checker: String, _ text: String) {
    if failures.isEmpty { firstFailure = trace.lines.count }
    failures.append(Finding(checker: checker, text: "\(text) at \(now.text)"))
  }

  /// Returns a random time between now and `milliseconds` from now.
  mutating func time(upTo milliseconds: Int) -> Instant { now + generator.jitter(upTo: .milliseconds(milliseconds)) }

  /// The simulated wall-clock time, which starts at an arbitrary date in 2027.
  var wallClock: Timestamp { Timestamp(milliseconds: 1_800_000_000_000 + now.nanoseconds / 1_000_000) }
}
