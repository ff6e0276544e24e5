import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// Serves `GET /hosts`, which lists one row per rate limit key with its limits, its running and waiting tasks, and its
/// recent latency and failures. A task's key is a custom string, or else its host. Keys with the most waiting tasks
/// come first.
///
/// Guarded by: the loop's thread.
final class HostListing {
  /// A key and the task counts by which it is sorted.
  private struct Row: Sendable {
    let key: TaskKey
    let running: Int
    let waiting: Int
  }

  /// The sort order is cached for at least this long, and is shared by all requests.
  private static let minOrderLifetime: Duration = .seconds(1)
  /// A long list stays cached for longer: one second per this many keys.
  private static let keysSortedPerSecond = 20_000

  private let dispatcher: Dispatcher
  private let keeper: ResultKeeper
  private let loop: EventLoop
  private let names: KeyNames
  private var order: [TaskKey] = []
  private var orderedAt: Instant?

  init(dispatcher: Dispatcher, keeper: ResultKeeper, names: KeyNames, loop: EventLoop) {
    self.dispatcher = dispatcher
    self.keeper = keeper
    self.names = names
    self.loop = loop
  }

  func list(_ exchange: HTTPExchange) throws(Problem) {
    let query = RequestQuery(exchange)
    let limit = try query.integer(
      "limit", in: 1...CoordinatorLimits.maxPageSize, fallback: CoordinatorLimits.defaultPageSize)
    let after = try query.integer("after", in: 0...Int.max, fallback: 0)
    let now = loop.now
    refreshOrder(at: now) { [self] in respond(exchange, after: after, limit: limit) }
  }

  private func respond(_ exchange: HTTPExchange, after: Int, limit: Int) {
    let now = loop.now
    let count = order.count
    let page = order.dropFirst(after).prefix(limit)
    let next = page.endIndex
    let isLast = page.endIndex >= count
    let hosts = page.compactMap { HostRow($0, dispatcher.scheduler, keeper.keys, at: now) }
    names.load(hosts.map(\.example)) { [names] in
      var writer = JSONWriter()
      writer.object { object in
        object.member("count", count)
        if !isLast { object.member("next", next) }
        object.array("hosts") { array in for host in hosts { host.write(names[host.example.key], into: &array) } }
      }
      exchange.respond(json: writer.bytes)
    }
  }

  private func refreshOrder(at now: Instant, _ then: @escaping () -> Void) {
    let lifetime = max(Self.minOrderLifetime, .milliseconds(order.count * 1_000 / Self.keysSortedPerSecond))
    if let orderedAt, now - orderedAt < lifetime { return then() }
    orderedAt = now
    let activity = dispatcher.scheduler.keyActivity
    let recentKeys = Array(keeper.keys.keys(at: now))
    let sort: @Sendable () -> [TaskKey] = {
      var rows = activity.filter { !$0.isIdle }.map { Row(key: $0.key, running: $0.running, waiting: $0.waiting) }
      let inUse = Set(rows.map(\.key))
      for key in recentKeys where !inUse.contains(key) { rows.append(Row(key: key, running: 0, waiting: 0)) }
      // Sort by descending waiting and running counts. The hash breaks ties.
      rows.sort { ($1.waiting, $1.running, $0.key.hash) < ($0.waiting, $0.running, $1.key.hash) }
      return rows.map(\.key)
    }
    // Sorting tens of thousands of hosts takes tens of milliseconds, which must not block the event loop.
    let bytes = (activity.count + recentKeys.count) * MemoryLayout<Row>.stride
    BackgroundThread.offloadIfLarge(bytes, on: loop, sort) { [self] in
      order = $0
      then()
    }
  }
}

/// The statistics of one key or host, as listed in the response.
private struct HostRow {
  /// A sample task with this key. The key's name is read from that task, because a `TaskKey` is only a hash.
  let example: KeyNames.Example
  /// The scheduler's current state for the key; nil if no running batch uses the key.
  private let status: KeyStatus?
  private let recent: RecentHostStatistics

  /// Returns nil if neither the scheduler nor the tally still knows a task with this key.
  init?(_ key: TaskKey, _ scheduler: Scheduler, _ tally: KeyTally, at now: Instant) {
    let row = tally[key]
    let latestExample = row.map { KeyNames.Example(key: key, batch: $0.batch, index: $0.sampleIndex) }
    // If the scheduler cannot find the key directly, look it up through the task that the tally saw most recently.
    status = scheduler.status(of: key) ?? latestExample.flatMap { scheduler.status(ofTask: $0.index, in: $0.batch) }
    guard let example = status.map({ KeyNames.Example(key: key, batch: $0.batch, index: $0.example) }) ?? latestExample
    else {
      return nil
    }
    self.example = example
    recent = row?.recentStatistics(at: now) ?? RecentHostStatistics()
  }

  func write(_ name: KeyNames.Entry?, into array: inout JSONWriter) {
    array.object {
      $0.member("key", name?.name ?? "?")
      $0.key("allowed")
      // If the key's batches have ended, report the limit that the sample task declared.
      if let limit = status == nil ? name?.limit : status?.limit {
        $0.object { limit.write(into: &$0) }
      } else {
        $0.null()
      }
      $0.member("started_per_s", DashboardFrame.roundedToTenths(recent.rate))
      $0.member("running", status?.running ?? 0)
      $0.member("waiting", status?.waiting ?? 0)
      for (name, quantile) in [("p50_ms", 0.5), ("p99_ms", 0.99)] {
        $0.key(name)
        if let time = recent.times.quantile(quantile) { $0.double(time) } else { $0.null() }
      }
      $0.member("failures_per_min", recent.failures)
      $0.member("status_429_per_min", recent.tooManyRequests)
      $0.member("status_503_per_min", recent.unavailable)
      $0.member("batch", example.batch.text)
    }
  }
}
