import Clockwork
import HTTP

/// A simulated web server in virtual time, with a fixed number of workers and a backlog of queued requests.
final class VirtualSite {
  struct Response {
    var status = 200
    var headers = HTTPHeaders()
  }

  enum Outage: CaseIterable { case refusesConnections, hangs, badGateway }

  /// The one-way network latency, in seconds.
  private static let transit = 0.001
  private static let clientTimeout = 30.0

  let world: GateWorld
  private let workers: Int
  private let backlog: Int
  /// The response status when all workers are busy and the backlog is full.
  private let overflowStatus: Int
  private let serviceTime: ClosedRange<Double>
  private var busy = 0
  private var queue: ArraySlice<() -> Void> = []
  var outage: (kind: Outage, seconds: Range<Double>)?
  /// Handles each request first, like a reverse proxy. If it returns a status other than 200, that response is sent
  /// without using a worker.
  var frontEnd: (_ page: Int, _ seconds: Double) -> Response = { _, _ in Response() }
  /// Adjusts a request's service time, given the number of requests in progress.
  var adjustTime: (_ seconds: Double, _ busy: Int) -> Double = { seconds, _ in seconds }
  private(set) var busySeconds = 0.0
  private(set) var longestQueue = 0
  private(set) var peakBusyWorkers = 0

  init(
    seed: UInt64, nodes: Int = 1, workers: Int = .max, backlog: Int = 0, overflowStatus: Int = 503,
    serviceTime: ClosedRange<Double>
  ) {
    world = GateWorld(nodes: nodes, seed: seed)
    self.workers = workers
    self.backlog = backlog
    self.overflowStatus = overflowStatus
    self.serviceTime = serviceTime
  }

  func refusesConnections() -> Bool { currentOutage == .refusesConnections }

  private var currentOutage: Outage? { outage.flatMap { $0.seconds.contains(world.seconds) ? $0.kind : nil } }

  /// - Parameter respond: called with the response, or with nil if the client times out.
  func receive(_ page: Int, respond: @escaping (Response?) -> Void) {
    func send(_ response: Response) { world.after(Self.transit) { respond(response) } }
    world.after(Self.transit * .random(in: 0.5...1.5, using: &world.random)) { [self] in
      if currentOutage == .hangs { return world.after(Self.clientTimeout) { respond(nil) } }
      let response = currentOutage == .badGateway ? Response(status: 502) : frontEnd(page, world.seconds)
      guard response.status == 200 else { return send(response) }
      guard busy < workers || queue.count < backlog else { return send(Response(status: overflowStatus)) }
      queue.append { send(response) }
      serve()
      longestQueue = max(longestQueue, queue.count)
    }
  }

  private func serve() {
    guard busy < workers, let finish = queue.popFirst() else { return }
    let time = adjustTime(.random(in: serviceTime, using: &world.random), busy + 1)
    (busy, busySeconds, peakBusyWorkers) = (busy + 1, busySeconds + time, max(peakBusyWorkers, busy + 1))
    world.after(time) { [self] in
      busy -= 1
      finish()
      serve()
    }
  }
}
