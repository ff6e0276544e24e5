import Batch
import Clockwork
import JSON
import Messages

/// A task of a simulated batch: the properties that the coordinator sees, and how the task behaves on a node.
struct VirtualTask {
  /// How the task's attempts end unless an injected fault intervenes.
  enum Behavior {
    case good
    /// Most attempts fail with a retryable error, and may have had side effects.
    case shaky
    /// Most attempts fail with a retryable connection error, before any side effect.
    case unconnected
    /// Every attempt fails with a permanent error.
    case hopeless
    /// Every attempt times out.
    case endless
    /// Every attempt crashes its node.
    case poison
  }

  let type: String
  /// The key that `limit` applies to: a custom string, or the name of the task's first host.
  let key: String?
  let limit: TaskLimit?
  /// The maximum number of attempts.
  let attempts: Int
  let isRepeatable: Bool
  let priority: Int
  /// The host of each request that the task makes: the first request, then redirects and further steps. Empty if the
  /// task makes no requests.
  let route: [UInt32]
  /// The earliest start, in milliseconds after the task is accepted; 0 for none.
  let delay: UInt32
  /// The deadline, in milliseconds after the task is accepted; 0 for none.
  let deadline: UInt32
  /// The `site` tag that the task's node must have; nil for any node.
  let site: String?
  let behavior: Behavior
  let duration: Duration
  /// The task's `id` in a crawl.
  var name: String?
  /// Whether the task saves its response to the download store that every node has.
  var saves = false

  /// The task type that nodes declare repeatable by default.
  static let repeatableType = "http"
  static let siteTag = "site"
  /// The name of the download store.
  static let store = "files"
  /// Whether the task is repeatable through its type's default, rather than by an explicit setting.
  var followsType: Bool { isRepeatable && type == Self.repeatableType }

  /// Only an extension enforces the timeout, because no attempt takes this long unless it waits for a limit.
  var timeout: Duration { max(TaskLimits.defaultTimeout, duration * 2) }

  static func name(ofHost host: UInt32) -> String { "host\(host)" }

  /// Whether the task's rate-limit key is its host (`@host`), so that its limit also bounds the requests to each host.
  var hasHostKey: Bool { key?.hasPrefix("host") == true }

  /// The properties that the scheduler uses to place and order the task.
  var traits: TaskTraits {
    var tags = saves ? [NodeTag.store(Self.store)] : []
    if let site { tags.append(NodeTag(name: Self.siteTag, value: site)) }
    return TaskTraits(
      NodeConstraint(type: type, tags: tags), priority: priority,
      key: key.map { TaskKey($0.utf8) }, limit: limit,
      host: route.first.map { HostAddress(key: TaskKey(Self.name(ofHost: $0).utf8), port: 80) },
      delay: delay, deadline: deadline)
  }

  /// Builds the task's specification. A crawl's start page gets a `once` (deduplication) key, so that links to it do
  /// not add it again.
  func spec(_ traits: TaskTraits) -> TaskSpec {
    TaskSpec(
      traits, attempts: attempts, isRepeatable: isRepeatable && !followsType, followsType: followsType,
      id: name.map(JSONValue.string), once: name == VirtualSite.start ? OnceKey(VirtualSite.start.utf8) : nil)
  }
}

/// A batch that a simulated client submits, and what the client knows about its state.
struct VirtualBatch {
  /// The batch's index in the simulation, from which its idempotency key is derived.
  let number: Int
  var tasks: [VirtualTask]
  /// The number of tasks in the initial submission. The remaining tasks are added later.
  let initialTaskCount: Int
  /// How many clients add the remaining tasks concurrently, one per request. Nil if one client adds them in parts.
  var producers: Int?
  /// The pools (named lists of items) from which the coordinator creates the batch's tasks. Usually empty.
  var sources: [Int] = []
  /// The website that the batch crawls, or nil if the batch is not a crawl.
  var site: VirtualSite?
  /// The index of the coordinator that gets the batch.
  var seat = 0
  /// Whether the client has received the response to its submission. While this is false, the client retries with the
  /// same idempotency key.
  var isAcknowledged = false
  var id: UUIDv7?
  /// Whether the client wants the batch paused.
  var isPauseRequested = false
  /// Whether the coordinator has confirmed that the batch is paused.
  var isPauseConfirmed = false
  /// Whether the client wants the batch canceled.
  var isCancelRequested = false
  /// Whether the coordinator has confirmed the cancellation.
  var isCancelConfirmed = false

  var idempotencyKey: String { "k\(number)" }
  /// Whether the batch is submitted open, so that tasks can be added to it later.
  // A crawl (`site` is set) is not open, because its tasks come from its own results.
  var isOpen: Bool { site == nil && initialTaskCount < tasks.count || !sources.isEmpty }
}

/// Generates random batches from a seeded generator.
struct Workload {
  static let types = ["echo", "http", "rare"]
  /// A `site` tag that at least one node always has.
  static let site = "a"
  private static let customKeyCount = 4

  /// Generates a batch of mixed tasks. One batch in ten is empty.
  ///
  /// - Parameters:
  ///   - tasks: the maximum number of tasks in the batch.
  ///   - poison: the fraction of tasks that crash their node.
  static func batch(
    _ number: Int, upTo tasks: Int, poison: Double, using generator: inout SplitMix64
  ) -> VirtualBatch {
    let count = Int.random(in: 0..<10, using: &generator) == 0 ? 0 : Int.random(in: 1...tasks, using: &generator)
    // None, one third or two thirds of the tasks get a rate-limit key.
    let keyedThirds = Int.random(in: 0..<3, using: &generator)
    let milliseconds = [1, 10, 60, 400].randomElement(using: &generator)!
    let limit = limit(number, using: &generator)
    let allSucceed = Int.random(in: 0..<3, using: &generator) == 0
    let hosts = [0, 1, 3].randomElement(using: &generator)! as UInt32
    let keysByHost = Bool.random(using: &generator)
    let hasDelaysAndDeadlines = Int.random(in: 0..<6, using: &generator) == 0
    let constrainedFraction = [0, 0, 0, 0.3, 1].randomElement(using: &generator)!
    let drawn = (0..<count).map { _ -> VirtualTask in
      let hasKey = Int.random(in: 0..<3, using: &generator) < keyedThirds
      let route = hosts == 0 ? [] : route(among: hosts, redirects: 0.25, using: &generator)
      let custom = "key\(Int.random(in: 0..<customKeyCount, using: &generator))"
      // A task with a key uses its first host if `keysByHost` is set and it makes requests, and a custom key if not.
      let key = !hasKey ? nil : keysByHost ? route.first.map(VirtualTask.name) ?? custom : custom
      return VirtualTask(
        // The three types occur in the ratio 3:3:2.
        type: types[min(2, Int.random(in: 0..<8, using: &generator) / 3)], key: key, limit: hasKey ? limit : nil,
        attempts: Int.random(in: 1...4, using: &generator), isRepeatable: Bool.random(using: &generator),
        priority: [0, 0, 0, 10, -10].randomElement(using: &generator)!,
        route: route,
        delay: hasDelaysAndDeadlines ? [0, 0, 30, 700].randomElement(using: &generator)! : 0,
        deadline: hasDelaysAndDeadlines ? [0, 100, 900, 5_000].randomElement(using: &generator)! : 0,
        site: generator.happens(constrainedFraction) ? site : nil,
        behavior: generator.happens(poison) ? .poison : allSucceed ? .good : behavior(using: &generator),
        duration: .microseconds(Int64.random(in: 500...1_000, using: &generator) * Int64(milliseconds)))
    }
    let isOpen = count > 0 && Int.random(in: 0..<4, using: &generator) == 0
    return VirtualBatch(
      number: number, tasks: drawn, initialTaskCount: isOpen ? Int.random(in: 0..<count, using: &generator) : count)
  }

  /// A list of URLs with `--limit`, whose hosts respond at once.
  static func fetch(_ number: Int, _ count: Int, _ limit: TaskLimit, using generator: inout SplitMix64) -> VirtualBatch
  {
    let hosts = [1, 3, 8].randomElement(using: &generator)! as UInt32
    let redirects = [0, 0.5, 1].randomElement(using: &generator)!
    let isRepeatable = generator.happens(0.75)
    let tasks = (0..<count).map { _ in
      let route = route(among: hosts, redirects: redirects, using: &generator)
      return VirtualTask(
        type: "echo", key: VirtualTask.name(ofHost: route[0]), limit: limit, attempts: 3, isRepeatable: isRepeatable,
        priority: 0, route: route, delay: 0, deadline: 0, site: nil, behavior: .good,
        duration: .milliseconds(Int.random(in: 2...30, using: &generator)))
    }
    return VirtualBatch(number: number, tasks: tasks, initialTaskCount: count)
  }

  /// A list of GETs and POSTs with the defaults of `ignareo run`, for hosts that no other batch uses.
  ///
  /// - Parameter saves: makes the tasks downloads with a single attempt. Rerouting a download to another node must not
  ///   use up that attempt.
  static func sweep(_ number: Int, _ count: Int, hosts: Int, saves: Bool = false, using generator: inout SplitMix64)
    -> VirtualBatch
  {
    var limit = TaskLimit()
    limit.isAuto = true
    // Host numbers below 1,000 belong to other workloads.
    let first = UInt32.random(in: 1_000..<1 << 31, using: &generator)
    let tasks = (0..<count).map { index in
      let host = first + UInt32(index % hosts)
      return VirtualTask(
        type: "echo", key: VirtualTask.name(ofHost: host), limit: limit, attempts: saves ? 1 : 3,
        isRepeatable: saves || Bool.random(using: &generator), priority: 0, route: [host], delay: 0, deadline: 0,
        site: nil,
        behavior: .good, duration: .milliseconds(Int.random(in: 2...30, using: &generator)), saves: saves)
    }
    return VirtualBatch(number: number, tasks: tasks, initialTaskCount: count)
  }

  /// Non-repeatable POSTs that all go to one host.
  static func post(_ number: Int, _ count: Int, _ limit: TaskLimit, to host: UInt32) -> VirtualBatch {
    let task = VirtualTask(
      type: "echo", key: VirtualTask.name(ofHost: host), limit: limit, attempts: 3, isRepeatable: false, priority: 0,
      route: [host], delay: 0, deadline: 0, site: nil, behavior: .good, duration: .milliseconds(10))
    return VirtualBatch(number: number, tasks: Array(repeating: task, count: count), initialTaskCount: count)
  }

  /// Repeatable tasks of equal duration that make no requests and need only a slot.
  static func work(
    _ number: Int, _ count: Int, each duration: Duration, isRepeatable: Bool = true, poison: Double,
    using generator: inout SplitMix64
  ) -> VirtualBatch {
    let tasks = (0..<count).map { _ in
      VirtualTask(
        type: "echo", key: nil, limit: nil, attempts: 1, isRepeatable: isRepeatable, priority: 0, route: [], delay: 0,
        deadline: 0, site: nil, behavior: generator.happens(poison) ? .poison : .good, duration: duration)
    }
    return VirtualBatch(number: number, tasks: tasks, initialTaskCount: count)
  }

  /// Draws the hosts of a task's requests. All redirects lead to host 1, so several nodes compete for that host's rate
  /// limit.
  private static func route(among hosts: UInt32, redirects: Double, using generator: inout SplitMix64) -> [UInt32] {
    var route = [UInt32.random(in: 1...hosts, using: &generator)]
    if generator.happens(redirects) { route.append(1) }
    if generator.happens(0.1) { route += Array(repeating: route[0], count: Int.random(in: 1...2, using: &generator)) }
    return route
  }

  /// A task that the coordinator creates from pool items.
  static func joinedTask(using generator: inout SplitMix64) -> VirtualTask {
    VirtualTask(
      type: "echo", key: nil, limit: nil, attempts: Int.random(in: 1...2, using: &generator),
      isRepeatable: Bool.random(using: &generator), priority: 0, route: [], delay: 0, deadline: 0, site: nil,
      behavior: [.good, .good, .good, .unconnected, .shaky, .hopeless].randomElement(using: &generator)!,
      duration: .milliseconds(Int64.random(in: 1...60, using: &generator)))
  }

  /// Draws a batch's limit: none, a rate, a concurrency, or both.
  private static func limit(_ number: Int, using generator: inout SplitMix64) -> TaskLimit? {
    switch Int.random(in: 0..<4, using: &generator) {
    case 0: nil
    case 1: TaskLimit(ratePerSecond: [10, 20, 60, 200].randomElement(using: &generator)!)
    case 2: TaskLimit(concurrency: Int.random(in: 1...4, using: &generator))
    default: TaskLimit(ratePerSecond: 100, concurrency: Int.random(in: 1...6, using: &generator))
    }
  }

  private static func behavior(using generator: inout SplitMix64) -> VirtualTask.Behavior {
    switch Int.random(in: 0..<20, using: &generator) {
    case 0, 1: .shaky
    case 2, 3: .unconnected
    case 4: .hopeless
    case 5: .endless
    default: .good
    }
  }
}
