import Batch
import Clockwork
import JSON
import Messages

/// A task of a virtual batch: what the coordinator is told of it, and what becomes of it on a node.
struct VirtualTask {
  /// How its attempts end where no fault ends them.
  enum Temper {
    case good
    /// Most fail, may have acted, and may be made again.
    case shaky
    /// Most fail before they act, and may be made again.
    case unconnected
    /// All fail, and no other attempt would help.
    case hopeless
    /// All run into the task's own time limit.
    case endless
    /// All take their node down with them.
    case poison
  }

  let type: String
  /// A custom key, or the name of its first host.
  let key: String?
  let limit: TaskLimit?
  let attempts: Int
  let isRepeatable: Bool
  let priority: Int
  /// The host of each of its requests: the first, then redirects and further steps. Empty if it makes none.
  let route: [UInt32]
  /// In milliseconds after its acceptance; 0 for none.
  let delay: UInt32
  let deadline: UInt32
  /// The site of the nodes that it wants; nil for any.
  let site: String?
  let temper: Temper
  let duration: Duration
  /// Its `id` in a crawl.
  var name: String?
  /// Whether it saves its response to the store that every node has.
  var saves = false

  /// The type whose tasks are repeatable by the nodes' word, unless they say otherwise.
  static let repeatableType = "http"
  static let siteTag = "site"
  static let store = "files"
  var followsType: Bool { isRepeatable && type == Self.repeatableType }

  static func name(ofHost host: UInt32) -> String { "host\(host)" }

  /// Whether its key is `@host`, so that its limit also bounds the requests at each host.
  var hasHostKey: Bool { key?.hasPrefix("host") == true }

  var traits: TaskTraits {
    var tags = saves ? [NodeTag.store(Self.store)] : []
    if let site { tags.append(NodeTag(name: Self.siteTag, value: site)) }
    return TaskTraits(
      NodeConstraint(type: type, tags: tags), priority: priority,
      key: key.map { TaskKey($0.utf8) }, limit: limit,
      host: route.first.map { HostAddress(key: TaskKey(Self.name(ofHost: $0).utf8), port: 80) },
      delay: delay, deadline: deadline)
  }

  func spec(_ traits: TaskTraits) -> TaskSpec {
    TaskSpec(
      traits, attempts: attempts, isRepeatable: isRepeatable && !followsType, followsType: followsType,
      id: name.map(JSONValue.string), once: name == VirtualSite.start ? OnceKey(VirtualSite.start.utf8) : nil)
  }
}

/// A batch that a submitter has in mind, and what it knows of its fate.
struct VirtualBatch {
  /// What stands under its idempotency key.
  let number: Int
  var tasks: [VirtualTask]
  /// How many of them come with the submission; an open batch gets the others later.
  let first: Int
  /// The pools of whose items the coordinator makes its tasks; none for most.
  var sources: [Int] = []
  /// What its results add; nil for most.
  var site: VirtualSite?
  /// The coordinator's to which it goes.
  var seat = 0
  /// Every so often a submitter that got no answer asks again, under the same key.
  var isAnswered = false
  var id: UUIDv7?
  /// Whether the submitter wants it to rest, and whether the coordinator has promised that.
  var pauseWanted = false
  var pausePromised = false
  /// The submitter has asked for its end.
  var cancelWanted = false
  /// And was told that it will come.
  var cancelPromised = false

  var key: String { "k\(number)" }
  var isOpen: Bool { site == nil && first < tasks.count || !sources.isEmpty }
}

/// Draws batches from a seed.
struct Workload {
  static let types = ["echo", "http", "rare"]
  /// Where there is always a node.
  static let site = "a"
  private static let keys = 4

  /// - Parameters:
  ///   - tasks: how many a batch has at most.
  ///   - poison: the share of them that take their nodes down.
  static func batch(
    _ number: Int, upTo tasks: Int, poison: Double, using generator: inout SplitMix64
  ) -> VirtualBatch {
    let count = Int.random(in: 0..<10, using: &generator) == 0 ? 0 : Int.random(in: 1...tasks, using: &generator)
    let keyed = Int.random(in: 0..<3, using: &generator)
    let milliseconds = [1, 10, 60, 400].randomElement(using: &generator)!
    let limit = limit(number, using: &generator)
    let calm = Int.random(in: 0..<3, using: &generator) == 0
    let hosts = [0, 1, 3].randomElement(using: &generator)! as UInt32
    let keysByHost = Bool.random(using: &generator)
    let hasTimes = Int.random(in: 0..<6, using: &generator) == 0
    let wishes = [0, 0, 0, 0.3, 1].randomElement(using: &generator)!
    let drawn = (0..<count).map { _ -> VirtualTask in
      let hasKey = Int.random(in: 0..<3, using: &generator) < keyed
      let route = hosts == 0 ? [] : route(among: hosts, redirects: 0.25, using: &generator)
      let custom = "key\(Int.random(in: 0..<keys, using: &generator))"
      let key = !hasKey ? nil : keysByHost ? route.first.map(VirtualTask.name) ?? custom : custom
      return VirtualTask(
        type: types[min(2, Int.random(in: 0..<8, using: &generator) / 3)], key: key, limit: hasKey ? limit : nil,
        attempts: Int.random(in: 1...4, using: &generator), isRepeatable: Bool.random(using: &generator),
        priority: [0, 0, 0, 10, -10].randomElement(using: &generator)!,
        route: route,
        delay: hasTimes ? [0, 0, 30, 700].randomElement(using: &generator)! : 0,
        deadline: hasTimes ? [0, 100, 900, 5_000].randomElement(using: &generator)! : 0,
        site: generator.happens(wishes) ? site : nil,
        temper: generator.happens(poison) ? .poison : calm ? .good : temper(using: &generator),
        duration: .microseconds(Int64.random(in: 500...1_000, using: &generator) * Int64(milliseconds)))
    }
    let isOpen = count > 0 && Int.random(in: 0..<4, using: &generator) == 0
    return VirtualBatch(
      number: number, tasks: drawn, first: isOpen ? Int.random(in: 0..<count, using: &generator) : count)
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
        priority: 0, route: route, delay: 0, deadline: 0, site: nil, temper: .good,
        duration: .milliseconds(Int.random(in: 2...30, using: &generator)))
    }
    return VirtualBatch(number: number, tasks: tasks, first: count)
  }

  /// A list of GETs and POSTs with the defaults of `ignareo run`, for hosts that no other batch has.
  ///
  /// - Parameter saves: makes them downloads with a single attempt, which a detour must not use.
  static func sweep(_ number: Int, _ count: Int, hosts: Int, saves: Bool = false, using generator: inout SplitMix64)
    -> VirtualBatch
  {
    var limit = TaskLimit()
    limit.isAuto = true
    let first = UInt32.random(in: 1_000..<1 << 31, using: &generator)
    let tasks = (0..<count).map { index in
      let host = first + UInt32(index % hosts)
      return VirtualTask(
        type: "echo", key: VirtualTask.name(ofHost: host), limit: limit, attempts: saves ? 1 : 3,
        isRepeatable: saves || Bool.random(using: &generator), priority: 0, route: [host], delay: 0, deadline: 0,
        site: nil,
        temper: .good, duration: .milliseconds(Int.random(in: 2...30, using: &generator)), saves: saves)
    }
    return VirtualBatch(number: number, tasks: tasks, first: count)
  }

  /// The POSTs of a queue that has only one API.
  static func post(_ number: Int, _ count: Int, _ limit: TaskLimit, to host: UInt32) -> VirtualBatch {
    let task = VirtualTask(
      type: "echo", key: VirtualTask.name(ofHost: host), limit: limit, attempts: 3, isRepeatable: false, priority: 0,
      route: [host], delay: 0, deadline: 0, site: nil, temper: .good, duration: .milliseconds(10))
    return VirtualBatch(number: number, tasks: Array(repeating: task, count: count), first: count)
  }

  /// Equal tasks that need only a slot.
  static func work(
    _ number: Int, _ count: Int, each duration: Duration, poison: Double, using generator: inout SplitMix64
  ) -> VirtualBatch {
    let tasks = (0..<count).map { _ in
      VirtualTask(
        type: "echo", key: nil, limit: nil, attempts: 1, isRepeatable: true, priority: 0, route: [], delay: 0,
        deadline: 0, site: nil, temper: generator.happens(poison) ? .poison : .good, duration: duration)
    }
    return VirtualBatch(number: number, tasks: tasks, first: count)
  }

  /// All redirects lead to host 1, so several nodes need its lease.
  private static func route(among hosts: UInt32, redirects: Double, using generator: inout SplitMix64) -> [UInt32] {
    var route = [UInt32.random(in: 1...hosts, using: &generator)]
    if generator.happens(redirects) { route.append(1) }
    if generator.happens(0.1) { route += Array(repeating: route[0], count: Int.random(in: 1...2, using: &generator)) }
    return route
  }

  /// One that a coordinator makes of items.
  static func joinedTask(using generator: inout SplitMix64) -> VirtualTask {
    VirtualTask(
      type: "echo", key: nil, limit: nil, attempts: Int.random(in: 1...2, using: &generator),
      isRepeatable: Bool.random(using: &generator), priority: 0, route: [], delay: 0, deadline: 0, site: nil,
      temper: [.good, .good, .good, .unconnected, .shaky, .hopeless].randomElement(using: &generator)!,
      duration: .milliseconds(Int64.random(in: 1...60, using: &generator)))
  }

  private static func limit(_ number: Int, using generator: inout SplitMix64) -> TaskLimit? {
    switch Int.random(in: 0..<4, using: &generator) {
    case 0: nil
    case 1: TaskLimit(ratePerSecond: [10, 20, 60, 200].randomElement(using: &generator)!)
    case 2: TaskLimit(concurrency: Int.random(in: 1...4, using: &generator))
    default: TaskLimit(ratePerSecond: 100, concurrency: Int.random(in: 1...6, using: &generator))
    }
  }

  private static func temper(using generator: inout SplitMix64) -> VirtualTask.Temper {
    switch Int.random(in: 0..<20, using: &generator) {
    case 0, 1: .shaky
    case 2, 3: .unconnected
    case 4: .hopeless
    case 5: .endless
    default: .good
    }
  }
}
