import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// `GET /hosts`: a row for each key, and for each host where tasks have none: what it is allowed, what it has, and how
/// it answers. Those for which most tasks wait come first.
///
/// Guarded by: the loop's thread.
final class HostListing {
  /// What lists one place, all numbers of which are counted elsewhere.
  private struct Row: Sendable {
    let place: TaskPlace
    let running: Int
    let waiting: Int
  }

  /// The order is made anew so often at most, and of very many less often: it is the same for all who ask.
  private static let orderKept: Duration = .seconds(1)
  private static let orderedInSecond = 20_000

  private let dispatcher: Dispatcher
  private let names: PlaceNames
  private var order: [TaskPlace] = []
  private var orderedAt: Instant?

  init(_ dispatcher: Dispatcher, _ names: PlaceNames) { (self.dispatcher, self.names) = (dispatcher, names) }

  func list(_ exchange: HTTPExchange) throws(Problem) {
    let query = RequestQuery(exchange)
    let limit = try query.whole(
      "limit", in: 1...CoordinatorLimits.listedBatchesMost, otherwise: CoordinatorLimits.listedBatches)
    let after = try query.whole("after", in: 0...Int.max, otherwise: 0)
    let now = dispatcher.loop.now
    putInOrder(at: now) { [self] in answer(exchange, after: after, limit: limit) }
  }

  private func answer(_ exchange: HTTPExchange, after: Int, limit: Int) {
    let now = dispatcher.loop.now
    let (count, page) = (order.count, order.dropFirst(after).prefix(limit))
    let (next, isLast) = (page.endIndex, page.endIndex >= count)
    let hosts = page.compactMap { HostRow($0, dispatcher, at: now) }
    names.learn(hosts.map(\.example)) { [names] in
      var writer = JSONWriter()
      writer.object { object in
        object.member("count", count)
        if !isLast { object.member("next", next) }
        object.array("hosts") { array in for host in hosts { host.write(names[host.example.place], into: &array) } }
      }
      exchange.respond(json: writer.bytes)
    }
  }

  private func putInOrder(at now: Instant, _ then: @escaping () -> Void) {
    let pause = max(Self.orderKept, .milliseconds(order.count * 1_000 / Self.orderedInSecond))
    if let orderedAt, now - orderedAt < pause { return then() }
    orderedAt = now
    let used = dispatcher.machine.scheduler.placesInUse.map {
      Row(place: $0.place, running: $0.running, waiting: $0.waiting)
    }
    let known = Array(dispatcher.keeper.places.places(at: now))
    let sort: @Sendable () -> [TaskPlace] = {
      var rows = used
      let inUse = Set(rows.map(\.place))
      for place in known where !inUse.contains(place) { rows.append(Row(place: place, running: 0, waiting: 0)) }
      rows.sort { ($1.waiting, $1.running, $0.place) < ($0.waiting, $0.running, $1.place) }
      return rows.map(\.place)
    }
    // Tens of thousands of hosts take tens of milliseconds: others are not to wait for that.
    let bytes = (used.count + known.count) * MemoryLayout<Row>.stride
    SideThread.compute(bytes, on: dispatcher.loop, sort) { [self] in
      order = $0
      then()
    }
  }
}

/// What is told of one key or host.
private struct HostRow {
  let example: PlaceNames.Example
  private let use: PlaceInUse?
  private let lately: HostLately

  /// Nil for a place that nobody has turned to meanwhile.
  init?(_ place: TaskPlace, _ dispatcher: Dispatcher, at now: Instant) {
    let (scheduler, row) = (dispatcher.machine.scheduler, dispatcher.keeper.places[place])
    let last = row.map { PlaceNames.Example(place: place, batch: $0.batch, index: $0.example) }
    use = scheduler.placeInUse(place) ?? last.flatMap { scheduler.placeInUse(byTask: $0.index, of: $0.batch) }
    guard let example = use.map({ PlaceNames.Example(place: place, batch: $0.batch, index: $0.example) }) ?? last else {
      return nil
    }
    self.example = example
    lately = row?.lately(at: now) ?? HostLately()
  }

  func write(_ name: PlaceNames.Known?, into array: inout JSONWriter) {
    array.object {
      $0.member("key", name?.name ?? "?")
      $0.key("allowed")
      // Of batches that have ended, what their tasks said.
      if let limit = use == nil ? name?.limit : use?.limit { $0.object { limit.write(into: &$0) } } else { $0.null() }
      $0.member("started_per_s", DashboardFrame.tenths(lately.rate))
      $0.member("running", use?.running ?? 0)
      $0.member("waiting", use?.waiting ?? 0)
      for (name, part) in [("p50_ms", 0.5), ("p99_ms", 0.99)] {
        $0.key(name)
        if let time = lately.times.quantile(part) { $0.double(time) } else { $0.null() }
      }
      $0.member("failures_per_min", lately.failures)
      $0.member("status_429_per_min", lately.tooMany)
      $0.member("status_503_per_min", lately.unavailable)
      $0.member("batch", example.batch.text)
    }
  }
}
