import HTTP
import Loop
import Testing

@testable import Net

@Suite("The memory budget for unsent responses", .timeLimit(.minutes(1))) struct ResponseBudgetTests {
  /// Runs `body` with a budget of 100 bytes, and a function that reserves some under a name.
  private func withBudget(
    timeout: Duration = .seconds(60),
    _ body:
      @escaping @Sendable (ResponseBudget, Notes, EventLoop, (String, Int) -> ResponseBudget.Share) async throws ->
      Void
  ) async throws {
    let loop = try EventLoop.start(name: "budget")
    defer { loop.stop() }
    try await loop.spawn { () async throws in
      let budget = ResponseBudget(limit: 100, timeout: timeout, on: loop)
      let notes = Notes()
      try await body(budget, notes, loop) { name, bytes in
        let share = ResponseBudget.Share(of: budget)
        share.reserve(bytes) { notes.events.append($0 ? name : "no \(name)") }
        return share
      }
    }.value
  }

  @Test("reservations are granted in order, and one beyond the budget is granted alone")
  func order() async throws {
    try await withBudget { budget, notes, loop, reserve in
      let shares = [reserve("a", 60), reserve("b", 40), reserve("huge", 500), reserve("c", 1)]
      #expect(notes.events == ["a", "b"])
      shares[0].release()
      #expect(budget.usedBytes == 40)
      shares[1].release()
      #expect(budget.usedBytes == 500)
      shares[2].release()
      #expect(budget.usedBytes == 1)
      try await eventually(loop, "all are granted") { notes.events == ["a", "b", "huge", "c"] }
    }
  }

  @Test("unsent bytes count until the last is sent, also after their reservation")
  func unsent() async throws {
    try await withBudget { budget, _, _, reserve in
      let stream = reserve("stream", 70)
      stream.setUnsent(80)
      stream.endReservation()
      stream.setUnsent(5)
      let others = [reserve("a", 30), reserve("b", 20)]
      #expect(budget.usedBytes == 80)
      stream.setUnsent(0)
      #expect(budget.usedBytes == 50)
      for share in others { share.release() }
      #expect(budget.usedBytes == 0)
    }
  }

  @Test("a wait ends when its client leaves or its time is up, and then blocks no other")
  func waits() async throws {
    try await withBudget(timeout: .milliseconds(10)) { budget, notes, loop, reserve in
      let shares = [reserve("a", 60), reserve("left", 60), reserve("b", 30), reserve("late", 60)]
      shares[1].release()
      try await eventually(loop, "all waits end") { notes.events.count == 4 }
      #expect(Set(notes.events) == ["a", "no left", "b", "no late"] && budget.usedBytes == 90)
    }
  }

  @Test("a large response waits for a slow reader of another, and a small one does not")
  func served() async throws {
    var limits = HTTPServerLimits()
    limits.maxUnsentBytes = 1
    let notes = Notes()
    let handler: @Sendable (HTTPExchange) -> Void = { exchange in
      let size = exchange.request.path == "/small" ? HTTPServerLimits.smallResponseBytes : 32 << 20
      notes.exchanges.append(exchange)
      exchange.reserveResponse(bytes: size) { problem in
        notes.events.append(problem == nil ? exchange.request.path : "refused")
        exchange.respond(status: 200, body: [UInt8](repeating: 0x2e, count: size))
      }
    }
    try await withServer(limits: limits, handler) { server, loop in
      var clients: [RawClient] = []
      for path in ["/slow", "/next", "/small"] {
        clients.append(try await RawClient.connect(server.localAddress, loop))
        clients.last?.stopReading()
        clients.last?.send("GET \(path) HTTP/1.1\r\nHost: a\r\n\r\n")
        try await eventually(loop, "the request arrives") { notes.exchanges.count == clients.count }
      }
      #expect(notes.events == ["/slow", "/small"])
      clients[0].close()
      try await eventually(loop, "the next one is sent") { notes.events.last == "/next" }
      for client in clients { client.close() }
      try await eventually(loop, "all is freed") { server.responseBudget.usedBytes == 0 }
    }
  }
}
