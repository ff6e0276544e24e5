import Clockwork
import Gossip
import HTTP
import Loop
import Net

/// Serves `GET /events`: streams the cluster's state as server-sent events (WHATWG HTML, section 9.2), with one frame
/// (update) per second while any viewer is connected.
///
/// Each frame is encoded once for all viewers, and normally contains only the changes. A viewer that reads too slowly
/// skips frames and then gets the full state again. The feed also refreshes `ProblemWatch`, the list of cluster
/// problems.
///
/// Guarded by: the loop's thread.
final class DashboardFeed: @unchecked Sendable {
  private struct Viewer {
    let exchange: HTTPExchange
    /// Whether the viewer missed the previous frame, and so needs the full state instead of changes.
    var needsFullFrame = true
  }

  /// The interval between frames.
  var period: Duration = .seconds(1)
  /// The interval without viewers, when only the problems are updated. `GET /problems` guarantees data at most 5 s old.
  private let idlePeriod: Duration = .seconds(4)

  /// Roughly how many nodes fit in one frame. A larger cluster is sampled less often, because its changes take several
  /// frames to send.
  private static let nodesPerFrame = 400

  private let loop: EventLoop
  private let watch: ProblemWatch
  private var makeNodesReport: () -> NodesReport = { NodesReport(members: [], loads: [:]) }
  private var viewers: [ObjectIdentifier: Viewer] = [:]
  private var frame: DashboardFrame
  private var frameNumber = 0
  /// The `frameNumber` at which the state of the cluster's members is next sampled.
  private var nextReport = 0
  private var timer: LoopTimer?

  init(_ frame: DashboardFrame, _ watch: ProblemWatch, on loop: EventLoop) {
    self.frame = frame
    self.loop = loop
    self.watch = watch
  }

  func begin(_ environment: CoordinatorAPI.Environment) {
    makeNodesReport = environment.nodesReport
    watch.hasDatabase = environment.hasDatabase
    tick()
  }

  func close() {
    timer?.cancel()
    for viewer in viewers.values { viewer.exchange.finish() }
    viewers = [:]
    // Break a reference cycle. The closure retains the service, which retains this feed.
    makeNodesReport = { NodesReport(members: [], loads: [:]) }
  }

  func add(_ exchange: HTTPExchange) {
    let headers: HTTPHeaders = ["Content-Type": "text/event-stream", "Cache-Control": "no-store"]
    guard !exchange.request.methodIs("HEAD") else { return exchange.respond(status: 200, headers: headers) }
    guard viewers.count < CoordinatorLimits.maxDashboardViewers else { return exchange.respond(.tooManyViewers) }
    exchange.startStream(status: 200, headers: headers)
    let id = ObjectIdentifier(exchange)
    exchange.onAbort { [self] in viewers[id] = nil }
    let isFirst = viewers.isEmpty
    viewers[id] = Viewer(exchange: exchange, needsFullFrame: isFirst)
    if isFirst { tick() } else { exchange.write(event(frame.fullState)) }
  }

  /// Refreshes the problems, sends a frame if there are viewers, and schedules the next tick.
  private func tick() {
    // Sample the members when it is time, or when no viewer is receiving incremental changes. The second condition is
    // also true when there are no viewers.
    let isReportDue = frameNumber >= nextReport || viewers.values.allSatisfy(\.needsFullFrame)
    let report = watch.refresh(at: loop.now, members: isReportDue ? self.makeNodesReport : nil)
    if let report { nextReport = frameNumber + 1 + report.members.count / Self.nodesPerFrame }
    timer?.cancel()
    timer = loop.schedule(after: viewers.isEmpty ? idlePeriod : period) { [weak self] in self?.tick() }
    guard !viewers.isEmpty else { return }
    frameNumber += 1
    frame.update(report, problems: watch.summary, at: loop.now)
    broadcast()
  }

  private func broadcast() {
    let allNeedFullFrame = viewers.values.allSatisfy(\.needsFullFrame)
    if allNeedFullFrame { frame.markAllSent() }
    let changes = allNeedFullFrame ? [] : event(frame.takeChanges())
    var fullEvent: [UInt8]?
    for (id, viewer) in viewers {
      let isSlow = viewer.exchange.isCongested
      viewers[id]?.needsFullFrame = isSlow
      if isSlow { continue }
      if viewer.needsFullFrame { fullEvent = fullEvent ?? event(frame.fullState) }
      viewer.exchange.write(viewer.needsFullFrame ? fullEvent ?? [] : changes)
    }
  }

  private func event(_ data: [UInt8]) -> [UInt8] {
    Array("id: \(frameNumber)\ndata: ".utf8) + data + Array("\n\n".utf8)
  }
}

extension Problem {
  fileprivate static let tooManyViewers = Problem(
    status: 503, code: "busy", title: "Too many event streams",
    detail:
      "At most \(CoordinatorLimits.maxDashboardViewers) event streams can be open at once; close one, or retry later.",
    retryAfter: 10)
}
