import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Serves `/batches/{id}/events`: a batch's progress as server-sent events (WHATWG HTML, section 9.2). It sends at most
/// four events a second, and a final event of type `end`.
///
/// Guarded by: the loop's thread. The HTTP exchange and the batch's list of observers (`follow`) keep this object
/// alive.
final class EventStream: BatchFollower, @unchecked Sendable {
  private static let interval: Duration = .milliseconds(250)
  /// The longest time between events, so that proxies do not close an idle stream.
  private static let heartbeat: Duration = .seconds(15)

  /// The ID of the final event. The ID of any other event is the number of results so far.
  private static let finalEventID = "end"

  private let exchange: HTTPExchange
  private let batch: BatchRecord
  private let renderer: BatchRenderer
  private var timer: LoopTimer?
  private var sentAt = Instant.zero

  static func start(_ batch: BatchRecord, _ renderer: BatchRenderer, _ exchange: HTTPExchange) {
    EventStream(batch, renderer, exchange).start()
  }

  private init(_ batch: BatchRecord, _ renderer: BatchRenderer, _ exchange: HTTPExchange) {
    self.batch = batch
    self.renderer = renderer
    self.exchange = exchange
  }

  private func start() {
    // A browser reconnects whenever an event stream ends. Only status 204 stops it.
    if batch.outcome != nil, exchange.request.headers["Last-Event-ID"] == Self.finalEventID {
      return exchange.respond(status: 204)
    }
    let headers: HTTPHeaders = ["Content-Type": "text/event-stream", "Cache-Control": "no-store"]
    guard !exchange.request.methodIs("HEAD") else { return exchange.respond(status: 200, headers: headers) }
    exchange.startStream(status: 200, headers: headers)
    exchange.onAbort { [self] in stop() }
    batch.follow(self)
    sendEvent()
  }

  func batchDidChange(_ batch: BatchRecord) {
    if batch.outcome != nil {
      sendEvent()
    } else {
      scheduleEvent(for: max(.zero, sentAt + Self.interval - exchange.loop.now), isHeartbeat: false)
    }
  }

  private func sendEvent() {
    let isLast = batch.outcome != nil
    // A slow client skips intermediate events.
    if isLast || !exchange.isCongested {
      let id = isLast ? Self.finalEventID : "\(batch.resultCount)"
      var bytes = Array("event: \(isLast ? "end" : "progress")\ndata: ".utf8)
      bytes += renderer.bytes(of: batch)
      bytes += "\nid: \(id)\n\n".utf8
      exchange.write(bytes)
    }
    sentAt = exchange.loop.now
    if isLast {
      stop()
      exchange.finish()
    } else {
      timer?.cancel()
      timer = nil
      scheduleEvent(for: Self.heartbeat, isHeartbeat: true)
    }
  }

  private func scheduleEvent(for delay: Duration, isHeartbeat: Bool) {
    // An update is already scheduled and will include this change.
    if let timer, timer.isPending, !isHeartbeat, isUpdateScheduled { return }
    timer?.cancel()
    isUpdateScheduled = !isHeartbeat
    timer = exchange.loop.schedule(after: delay) { [self] in
      isUpdateScheduled = false
      sendEvent()
    }
  }

  /// Whether the pending timer is for a progress update rather than a heartbeat.
  private var isUpdateScheduled = false

  private func stop() {
    batch.unfollow(self)
    timer?.cancel()
  }
}
