import Clockwork
import Gossip
import HTTP
import Loop
import Net

/// `GET /events`: the cluster as server-sent events (WHATWG HTML, section 9.2), a frame a second while somebody looks.
///
/// A frame is encoded once for all who look. Who reads too slowly skips frames, and then gets everything again.
/// Guarded by: the loop's thread.
final class DashboardFeed: @unchecked Sendable {
  private struct Viewer {
    let exchange: HTTPExchange
    /// He has not seen what the next changes are changes of.
    var lacksFrame = true
  }

  /// How often there is a frame.
  var period: Duration = .seconds(1)
  /// Without viewers, only the problems are updated. `GET /problems` promises a look that is at most 5 s old.
  private let idlePeriod: Duration = .seconds(4)

  /// About so many nodes fit into one frame. A larger fleet is read less often, since its changes take several frames.
  private static let nodesPerFrame = 400

  private let loop: EventLoop
  private let watch: ProblemWatch
  private var report: () -> NodesReport = { NodesReport(members: [], loads: [:]) }
  private var viewers: [ObjectIdentifier: Viewer] = [:]
  private var frame: DashboardFrame
  private var number = 0
  /// The `number` of the frame for which the members are read again.
  private var nextReport = 0
  private var timer: LoopTimer?

  init(_ frame: DashboardFrame, _ watch: ProblemWatch, on loop: EventLoop) {
    self.frame = frame
    self.loop = loop
    self.watch = watch
  }

  func begin(_ surroundings: CoordinatorAPI.Surroundings) {
    report = surroundings.report
    watch.hasDatabase = surroundings.hasDatabase
    tick()
  }

  func close() {
    timer?.cancel()
    for viewer in viewers.values { viewer.exchange.finish() }
    viewers = [:]
    // It holds the service, which holds this feed.
    report = { NodesReport(members: [], loads: [:]) }
  }

  func add(_ exchange: HTTPExchange) {
    let headers: HTTPHeaders = ["Content-Type": "text/event-stream", "Cache-Control": "no-store"]
    guard !exchange.request.methodIs("HEAD") else { return exchange.respond(status: 200, headers: headers) }
    guard viewers.count < CoordinatorLimits.viewers else { return exchange.respond(.manyViewers) }
    exchange.startStream(status: 200, headers: headers)
    let id = ObjectIdentifier(exchange)
    exchange.onAbort { [self] in viewers[id] = nil }
    let isFirst = viewers.isEmpty
    viewers[id] = Viewer(exchange: exchange, lacksFrame: isFirst)
    if isFirst { tick() } else { exchange.write(event(frame.everything)) }
  }

  private func tick() {
    let isDue = number >= nextReport || viewers.values.allSatisfy(\.lacksFrame)
    let report = watch.look(at: loop.now, members: isDue ? self.report : nil)
    if let report { nextReport = number + 1 + report.members.count / Self.nodesPerFrame }
    timer?.cancel()
    timer = loop.schedule(after: viewers.isEmpty ? idlePeriod : period) { [weak self] in self?.tick() }
    guard !viewers.isEmpty else { return }
    number += 1
    frame.take(report, problems: watch.summary, at: loop.now)
    tell()
  }

  private func tell() {
    let areNew = viewers.values.allSatisfy(\.lacksFrame)
    if areNew { frame.noteAllTold() }
    let changes = areNew ? [] : event(frame.takeChanges())
    var everything: [UInt8]?
    for (id, viewer) in viewers {
      let isSlow = viewer.exchange.isCongested
      viewers[id]?.lacksFrame = isSlow
      if isSlow { continue }
      if viewer.lacksFrame { everything = everything ?? event(frame.everything) }
      viewer.exchange.write(viewer.lacksFrame ? everything ?? [] : changes)
    }
  }

  private func event(_ data: [UInt8]) -> [UInt8] { Array("id: \(number)\ndata: ".utf8) + data + Array("\n\n".utf8) }
}

extension Problem {
  fileprivate static let manyViewers = Problem(
    status: 503, code: "busy", title: "Too many event streams",
    detail: "At most \(CoordinatorLimits.viewers) event streams can be open at once; close one, or retry later.",
    retryAfter: 10)
}
