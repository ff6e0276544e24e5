import Clockwork
import Messages

/// Checks rate and concurrency limits as the receiving host would measure them. Each batch must stay within its own
/// limit, and all batches together within the highest of their limits.
///
/// The checker only counts open requests and arrivals in sliding windows. To stay independent, it must not import
/// `Gate` (the production limiter) or copy its rules.
///
/// Nodes share a limit through leases: a coordinator grants one node at a time the right to use it. A restarted
/// coordinator does not know which leases exist until each node has reported its own, which is called adoption. A node
/// that cannot report may keep using a limit that another node gets too, so the checker counts that node separately.
///
/// A `seat` is the index of a coordinator, and a run is one attempt of a task.
struct ArrivalChecker {
  /// The subject of a limit: the tasks with one rate-limit key, or the requests to one host. Each coordinator's traffic
  /// is counted separately.
  private struct Target: Hashable, CustomStringConvertible {
    let seat: Int
    let name: String
    /// True if the target is a host, whose requests are counted. False if it is a key, whose tasks are counted.
    let countsRequests: Bool

    var description: String { countsRequests ? "requests at \(name)" : "tasks of \(name)" }
  }

  /// The limits of a batch that has had tasks for a target on some node.
  private struct Sender {
    let rate: Double
    let concurrency: Int
    /// The number of the batch's tasks for the target that are currently on nodes.
    var tasks = 0
    /// When the latest of these tasks ended.
    var lastEndedAt = Instant.zero
  }

  /// Identifies a series of arrival times. A nil `batch` means all batches. `node` is set only for a node whose leases
  /// the coordinator has not adopted; nil means all other nodes.
  private struct Series: Hashable {
    let batch: Int?
    let node: Int?
  }

  /// The traffic of one target.
  private struct Traffic {
    /// The batches that have had tasks for the target, by batch number.
    var senders: [Int: Sender] = [:]
    /// The arrival times, against which rate limits are checked.
    var times: [Series: [Instant]] = [:]
    /// The attempts that are in progress at the target.
    var open: [VirtualRun] = []
  }

  /// A coordinator and a node.
  private struct Link: Hashable {
    let seat: Int
    let node: Int
  }

  /// The time allowed for a node to learn that another node has its lease, and to give it up.
  private static let handover = Duration.seconds(2)

  private(set) var failures: [Finding] = []
  private var trafficByTarget: [Target: Traffic] = [:]
  /// The numbers of the attempts that are subject to a limit.
  private var counted: Set<Int> = []
  /// The time until which the coordinator may not know about the node's leases. Before that time, the rate of the
  /// node's requests is checked separately from that of other nodes.
  private var startsUnknownUntil: [Link: Instant] = [:]
  /// The time until which the coordinator may not know about the node's running tasks. Attempts that reach the node
  /// earlier do not count toward the concurrency of other nodes.
  private var slotsUnknownUntil: [Link: Instant] = [:]

  /// The highest number of limited requests that one host received within ten seconds.
  var peak: Int {
    var peak = 0
    for (target, traffic) in trafficByTarget where target.countsRequests {
      let times = traffic.times[Series(batch: nil, node: nil)] ?? []
      // Grow the peak whenever `peak + 1` consecutive arrivals, ending at `last`, fit into the window.
      for last in times.indices where last >= peak && times[last] - times[last - peak] < .seconds(10) { peak += 1 }
    }
    return peak
  }

  // MARK: Nodes

  /// A node that enforces limits has received a task.
  mutating func received(_ run: VirtualRun) {
    guard let limit = run.task.limit else { return }
    counted.insert(run.number)
    let sender = Sender(rate: limit.ratePerSecond ?? .infinity, concurrency: limit.concurrency ?? .max)
    for target in targets(of: run) {
      trafficByTarget[target, default: Traffic()].senders[run.batch, default: sender].tasks += 1
    }
  }

  /// The attempt has ended, and its connection is closed.
  mutating func ended(_ run: VirtualRun, at now: Instant) {
    guard counted.contains(run.number) else { return }
    for target in targets(of: run) {
      trafficByTarget[target]?.senders[run.batch]?.tasks -= 1
      trafficByTarget[target]?.senders[run.batch]?.lastEndedAt = now
      trafficByTarget[target]?.open.removeAll { $0 === run }
    }
  }

  /// Records a documented exception: a restarted coordinator cannot know the leases of a node that it cannot reach.
  /// Until it adopts them, that node and the remaining nodes are checked against the limits separately.
  mutating func missedAdoption(_ node: Int, by seat: Int) {
    startsUnknownUntil[Link(seat: seat, node: node)] = .distantFuture
    expired(node, at: seat)
  }

  /// Records the other documented exception: after a node has been silent for a minute, its running tasks no longer
  /// count toward the concurrency of other nodes.
  mutating func expired(_ node: Int, at seat: Int) { slotsUnknownUntil[Link(seat: seat, node: node)] = .distantFuture }

  /// Ends both exceptions for a node that has reported its leases, after the `handover` time.
  mutating func adopted(_ node: Int, by seat: Int, at now: Instant) {
    let pair = Link(seat: seat, node: node)
    startsUnknownUntil[pair] = startsUnknownUntil[pair].map { min($0, now + Self.handover) }
    slotsUnknownUntil[pair] = slotsUnknownUntil[pair].map { min($0, now + Self.handover) }
  }

  // MARK: Hosts

  /// Records that the task's first request has reached its host.
  ///
  /// - Parameter isOpen: false if the node has already closed the connection.
  mutating func taskArrived(_ run: VirtualRun, isOpen: Bool, at now: Instant) {
    guard counted.contains(run.number), let target = targets(of: run).first else { return }
    count(run, at: target, isOpen: isOpen, now)
  }

  /// Records that one of the task's requests has reached its host. Counts only if the task is limited per host.
  mutating func requestArrived(_ run: VirtualRun, isOpen: Bool, at now: Instant) {
    guard counted.contains(run.number), run.task.hasHostKey else { return }
    count(run, at: target(run.host, of: run), isOpen: isOpen, now)
  }

  /// Records that the host has responded, so that the request no longer counts toward the host's concurrency.
  mutating func responded(to run: VirtualRun) {
    if run.task.hasHostKey { trafficByTarget[target(run.host, of: run)]?.open.removeAll { $0 === run } }
  }

  // MARK: Counting

  /// The target for the task's key comes first, followed by the targets for its hosts.
  private func targets(of run: VirtualRun) -> [Target] {
    guard let key = run.task.key else { return [] }
    return [Target(seat: run.seat, name: key, countsRequests: false)]
      + (run.task.hasHostKey ? run.task.route.map { target($0, of: run) } : [])
  }

  private func target(_ host: UInt32, of run: VirtualRun) -> Target {
    Target(seat: run.seat, name: VirtualTask.name(ofHost: host), countsRequests: true)
  }

  /// Whether the attempt reached its node while the coordinator could not know about that node's concurrency slots.
  private func hasUnknownSlot(_ run: VirtualRun) -> Bool {
    slotsUnknownUntil[Link(seat: run.seat, node: run.node)] ?? .zero > run.arrivedAt
  }

  /// Records an arrival, and checks the rate and concurrency limits for its batch and for all batches together.
  private mutating func count(_ run: VirtualRun, at target: Target, isOpen: Bool, _ now: Instant) {
    guard var traffic = trafficByTarget.removeValue(forKey: target), let own = traffic.senders[run.batch] else {
      return
    }
    defer { trafficByTarget[target] = traffic }
    // The batches whose limits count toward the combined limit: those that have had tasks on nodes since `time`.
    func senders(since time: Instant) -> [Sender] {
      [own] + traffic.senders.values.filter { $0.tasks > 0 || $0.lastEndedAt >= time }
    }
    // Whether the coordinator cannot know about this node's requests yet, so that they are counted separately.
    let isUnknown = startsUnknownUntil[Link(seat: run.seat, node: run.node)] ?? .zero > now
    for batch in [run.batch, nil] {
      let series = Series(batch: batch, node: isUnknown ? run.node : nil)
      traffic.times[series, default: []].append(now)
      for seconds in [1, 10] {
        // The combined limit is the highest among the batches active in the window, extended by one second.
        let rate = batch == nil ? senders(since: now + .seconds(-seconds - 1)).map(\.rate).max() ?? 0 : own.rate
        guard rate.isFinite, let times = traffic.times[series] else { continue }
        let allowed = Self.allowed(at: rate, within: seconds)
        // The rate is exceeded if the latest `allowed + 1` arrivals all fall within the window.
        guard times.count > allowed, now - times[times.count - 1 - allowed] < .seconds(seconds) else { continue }
        reportViolation("\(allowed + 1) \(target) within \(seconds) s, with a limit of \(rate)/s", batch, run, now)
      }
    }
    guard isOpen else { return }
    traffic.open.append(run)
    // Attempts on different nodes count together only if the coordinator could know about both.
    let open = traffic.open.filter { $0.node == run.node || !hasUnknownSlot($0) && !hasUnknownSlot(run) }
    let highest = senders(since: open.map(\.arrivedAt).min() ?? now).map(\.concurrency).max() ?? 0
    for (batch, limit) in [(Optional(run.batch), own.concurrency), (nil, highest)] {
      // A nil `batch` matches every attempt.
      let count = open.count { $0.batch == batch ?? $0.batch }
      if count > limit { reportViolation("\(count) \(target) at once, with a limit of \(limit)", batch, run, now) }
    }
  }

  /// The maximum arrivals in a window, including a tolerance. The tolerance is the greater of one extra request and a
  /// percentage: 5% for the ten-second window, and 25% for the one-second window if the rate is above 20/s.
  private static func allowed(at rate: Double, within seconds: Int) -> Int {
    let exact = rate * Double(seconds)
    return max(Int(exact.rounded(.up)) + 1, Int(exact * (seconds == 10 ? 1.05 : rate > 20 ? 1.25 : 1)))
  }

  private mutating func reportViolation(_ text: String, _ batch: Int?, _ run: VirtualRun, _ now: Instant) {
    guard failures.count < 3 else { return }
    let whose = batch.map { "batch \($0) has" } ?? "all batches together have"
    failures.append(
      Finding(checker: "arrivals", text: "\(whose) \(text); the last is from n\(run.node) at \(now.text)"))
  }
}
