import HTTP
import Loop
import Optimized
import Testing

@testable import Net

@Suite("The memory budget for concurrent response bodies") struct BodyBudgetTests {
  @Test(
    "over the budget, all bodies but the oldest are paused, and each eventually arrives intact",
    arguments: Engines.allCases)
  func bound(engines: Engines) async throws {
    let count = 24
    let size = 512 << 10
    let limit = 1 << 20
    let bodies = BodyBudget(limit: limit)
    var configuration = HTTPClientConfiguration()
    configuration.bodyBudget = bodies
    try await withClient(engines, configuration) { loop, client in
      // The last byte of each body is withheld until the budget has been seen full. Otherwise all bodies could complete
      // between two polls.
      var peak = 0
      var endings: [() -> Void] = []
      let server = try ScriptedServer(loop) { connection, request in
        let letter = request.target.last!
        connection.send("HTTP/1.1 200 OK\r\nContent-Length: \(size)\r\n\r\n")
        connection.send(String(filledWith: letter, count: size - 1))
        endings.append { connection.send(String(letter)) }
      }
      defer { server.close() }
      let ended = Ended()
      for index in 0..<count {
        let letter = UInt8(ascii: "a") + UInt8(index)
        loop.spawn {
          let response = try await client.fetch(HTTPClientRequest(server.url("/\(Character(UnicodeScalar(letter)))")))
          if response.body == [UInt8](count: size, value: { _ in Int(letter) }) { ended.whole += 1 }
        }
      }
      try await eventually(loop, "all are whole") {
        peak = max(peak, bodies.reservedBytes)
        while peak >= limit, let end = endings.popLast() { end() }
        return ended.whole == count
      }
      // Each transfer may have read one more chunk before it was paused, and the oldest one is never paused.
      #expect(peak >= limit && peak <= limit + size + count * (128 << 10), "\(peak)")
      #expect(bodies.reservedBytes == 0)
    }
  }

  @Test("a body counts against the budget until it is released, and only one reservation may exceed the limit")
  func shares() async throws {
    let bodies = BodyBudget(limit: 1 << 20)
    var configuration = HTTPClientConfiguration()
    configuration.bodyBudget = bodies
    let size = 200 << 10
    try await withClient(.both, configuration) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(body: String(filledWith: "a", count: size))
      }
      defer { server.close() }
      var responses: [HTTPClientResponse] = []
      for _ in 0..<3 { responses.append(try await client.fetch(HTTPClientRequest(server.url("/")))) }
      // Up to 64 KiB of each body may be uncounted.
      #expect(3 * (size - 64 << 10)...3 * size ~= bodies.reservedBytes, "\(bodies.reservedBytes)")
      let shares = responses.compactMap(\.reservation)
      #expect(shares.count == 3 && shares[0].tryResize(2 * size))
      // One reservation may exceed the limit; otherwise none might ever complete.
      #expect(shares[1].tryResize(7 * size) && !shares[2].tryResize(7 * size))
      // A replayed body reserves twice, and must not wait for its own excess.
      #expect(shares[1].tryResize(8 * size))
      shares[1].resize(0)
      #expect(bodies.reservedBytes <= 3 * size)
      responses = []
    }
    #expect(bodies.reservedBytes == 0)
  }

  @Test("the time that a body is paused by the budget does not count toward the timeout", arguments: Engines.allCases)
  func timeouts(engines: Engines) async throws {
    var configuration = HTTPClientConfiguration()
    let bodies = BodyBudget(limit: 256 << 10)
    configuration.bodyBudget = bodies
    try await withClient(engines, configuration) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send(body: String(filledWith: "h", count: 400 << 10))
      }
      defer { server.close() }
      var hog: BodyReservation? = BodyReservation(of: bodies)
      #expect(hog?.tryResize(1 << 20) == true)
      loop.schedule(after: .milliseconds(1_500)) { hog = nil }
      var request = HTTPClientRequest(server.url())
      request.timeout = .seconds(1)
      #expect(try await client.fetch(request).body.count == 400 << 10)
      #expect(hog == nil)
    }
  }

  @Test("when every body stalls, the overdraft is used up and memory use stays bounded")
  func allStalled() async throws {
    let total = 9 << 20
    let size = 1 << 20
    let count = 16
    let bodies = BodyBudget(total: total)
    var configuration = HTTPClientConfiguration()
    configuration.bodyBudget = bodies
    try await withClient(.both, configuration) { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        let head = "HTTP/1.1 200 OK\r\nContent-Length: \(size + 1)\r\n\r\n"
        connection.send(head + String(filledWith: "x", count: size))
      }
      defer { server.close() }
      for _ in 0..<count { loop.spawn { _ = try? await client.fetch(HTTPClientRequest(server.url())) } }
      try await eventually(loop, "the overdraft is used up") { bodies.isOverdrawn }
      // Each transfer may have read one more chunk, and the last one exempted from the limit its whole body.
      #expect(bodies.reservedBytes <= total + 2 * size + count * (128 << 10))
    }
  }

  @Test("a stalled body does not hold up the ones that the budget has paused", arguments: Engines.allCases)
  func stalled(engines: Engines) async throws {
    var configuration = HTTPClientConfiguration()
    let bodies = BodyBudget(limit: 336 << 10)
    configuration.bodyBudget = bodies
    try await withClient(engines, configuration) { loop, client in
      let half = String(filledWith: "h", count: 200 << 10)
      let server = try ScriptedServer(loop) { connection, request in
        guard request.target == "/slow" else { return connection.send(body: half + half) }
        connection.send("HTTP/1.1 200 OK\r\nContent-Length: \(half.utf8.count * 3)\r\n\r\n\(half)\(half)")
      }
      defer { server.close() }
      let slow = loop.spawn { try await client.fetch(HTTPClientRequest(server.url("/slow"))).body.count }
      try await eventually(loop, "the slow one has filled the budget") { bodies.isFull }
      #expect(try await client.fetch(HTTPClientRequest(server.url("/quick"))).body.count == 2 * half.utf8.count)
      server.connections[0].send(half)
      #expect(try await slow.value == 3 * half.utf8.count)
    }
  }
}

/// Guarded by: the loop's thread.
private final class Ended: @unchecked Sendable {
  var whole = 0
}
