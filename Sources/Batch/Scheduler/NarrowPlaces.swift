import Clockwork
import Messages

/// Places of which a node has fewer than it has for tasks: a worker's processes, connections to one host. A task of
/// theirs begins when it has one. A node is given no more of them than it begins soon, so that the others can still go
/// to another node, or behind a more urgent one, and so that what is lost with a node is what it had begun.
struct NarrowPlaces: Sendable {
  /// What is narrow.
  struct Name: Hashable, Sendable {
    fileprivate let number: UInt64

    /// The processes of a worker.
    static func worker(_ type: String) -> Name { Name(number: 1 << 32 | TaskKey(type.utf8).hash >> 32) }
    /// Connections to a host.
    static func host(_ number: UInt32) -> Name { Name(number: UInt64(number)) }
  }

  private struct Use: Sendable {
    let places: Int
    /// Tasks there without an end.
    var out = 0
    /// What one takes, in seconds; nil until one has ended.
    var length: Double?
    /// Tasks that may wait for their place until that is known.
    let aheadAtFirst: Int

    /// What waited here could begin elsewhere: until one that ran here has ended, none is to wait here again.
    var keepsNoneWaiting = false

    var free: Int { places - out }

    /// With short tasks more are on their way than run.
    var ahead: Int { ahead(of: length) }

    func ahead(of length: Double?) -> Int {
      let ahead = length.map { Double(places) * SchedulerLimits.shardWork.inSeconds / max($0, 1e-4) }
      // Some for slow ones, too: each one by itself would cost an exchange.
      return max(1, places / SchedulerLimits.aheadAtLeast, ahead.map { Int(min($0, 1e6)) } ?? aheadAtFirst)
    }

    /// Not one by one: half of what waits may be gone before more comes, and all places are taken still.
    var room: Int {
      if keepsNoneWaiting { return max(0, free) }
      let room = places + ahead - out
      return room * 2 >= ahead ? room : 0
    }
  }

  private var uses: [Name: Use] = [:]
  private var hosts = 0
  /// So many are remembered before those without a task are forgotten.
  private var hostsKept = SchedulerLimits.hostsOfNode
  /// Connections that a node has to one host at most; nil where it does not say.
  private(set) var toHost: Int?

  /// Whether any worker has such places.
  private(set) var hasWorkers = false

  /// Whether anything is narrow here.
  var isEmpty: Bool { !hasWorkers && toHost == nil }

  /// How many more of them the node may be given.
  func room(for name: Name) -> Int {
    if let use = uses[name] { return use.room }
    guard name.isHost, let toHost else { return .max }
    return Self.use(ofHostWith: toHost).room
  }

  /// How many of them begin here at once.
  func free(for name: Name) -> Int { uses[name]?.free ?? (name.isHost ? toHost ?? .max : .max) }

  /// Tasks have waited here for much longer than they were meant to: they are slower than those by which the node was
  /// given so many, and none of them may have ended to say so.
  ///
  /// - Returns: how many of them are too many. A few are not worth their way back.
  mutating func surplus(of name: Name, after wait: Duration) -> Int {
    guard let use = uses[name] else { return 0 }
    let length = max(use.length ?? 0, wait.inSeconds)
    let (waiting, wanted) = (-use.free, max(use.ahead(of: length), use.ahead(of: nil)))
    guard waiting > 2 * wanted else { return 0 }
    uses[name]?.length = length
    return waiting - wanted
  }

  /// None is to wait here for a place until one that has it has ended.
  mutating func keepNoneWaiting(for name: Name) { uses[name]?.keepsNoneWaiting = true }

  /// - Parameters:
  ///   - places: by the worker's type. What is out of one that is known stays counted.
  ///   - toHost: connections to one host.
  mutating func set(_ places: [String: Int], toHost: Int?) {
    if self.toHost != toHost {
      self.toHost = toHost
      uses = uses.filter { !$0.key.isHost }
      hosts = 0
    }
    var new = uses.filter { $0.key.isHost }
    for (type, number) in places {
      let name = Name.worker(type)
      let old = uses[name]
      new[name] = Use(
        places: number, out: old?.out ?? 0, length: old?.length,
        aheadAtFirst: number)
    }
    (uses, hasWorkers) = (new, !places.isEmpty)
  }

  mutating func took(_ tasks: Int, of name: Name) {
    if uses[name] == nil {
      guard name.isHost, let toHost else { return }
      if hosts >= hostsKept { forgetIdleHosts() }
      hosts += 1
      uses[name] = Self.use(ofHostWith: toHost)
    }
    uses[name]?.out += tasks
  }

  /// One has left. What was sent before anybody knew of its places was never counted.
  ///
  /// - Returns: whether there is room for more.
  mutating func left(_ name: Name, _ tasks: Int = 1) -> Bool {
    guard var use = uses[name], use.out > 0 else { return false }
    use.out = max(0, use.out - tasks)
    uses[name] = use
    return use.room > 0
  }

  mutating func note(_ milliseconds: Double, of name: Name) {
    guard let use = uses[name] else { return }
    let seconds = max(0, milliseconds) / 1e3
    uses[name]?.length = use.length.map { ($0 * 7 + seconds) / 8 } ?? seconds
    uses[name]?.keepsNoneWaiting = false
  }

  private static func use(ofHostWith places: Int) -> Use {
    Use(places: places, aheadAtFirst: 0)
  }

  private mutating func forgetIdleHosts() {
    uses = uses.filter { !$0.key.isHost || $0.value.out > 0 }
    hosts = uses.count(where: \.key.isHost)
    // All may have tasks: then looking again each time would cost more than remembering.
    hostsKept = max(SchedulerLimits.hostsOfNode, hosts * 2)
  }
}

extension NarrowPlaces.Name {
  fileprivate var isHost: Bool { number >> 32 == 0 }
}
