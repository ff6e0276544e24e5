import Clockwork
import FakeCoordinators
import HTTP
import IgnareoClient
import JSON
import Loop
import Net
import Testing

@testable import Main

@Suite struct ClusterClientTests {
  @Test("a successful response is returned as JSON, and an error response throws its problem details")
  func asking() throws {
    let failure = try FakeCoordinator.serveCommand { exchange, _ in
      if exchange.request.path == "/nodes" { return exchange.respond(text: "{\"nodes\":[]}") }
      exchange.respond(Problem(status: 404, code: "not_found", title: "No such batch", detail: "b1 is not here"))
    } _: { client, _ in
      let nodes = try await client.fetchJSON("/nodes")
      #expect(nodes.text == "{\"nodes\":[]}")
      return await #expect(throws: Failure.self) { try await client.fetchJSON("/batches/b1") }
    }
    #expect(failure == Failure("No such batch: b1 is not here", code: "not_found"))
  }

  @Test("an unreachable coordinator is reported with its URL and a fix, and the exit status is 3")
  func unreachable() throws {
    let failure = try runOnLoop { loop in
      let http = HTTPClient(loop: loop)
      defer { http.close() }
      // Nothing listens on port 1, because binding it requires root and its service, tcpmux, is obsolete.
      let client = ClusterClient(http, base: "http://127.0.0.1:1")
      return await #expect(throws: Failure.self) { try await client.fetchJSON("/nodes") }
    }
    #expect(failure?.status == .unreachable)
    for part in ["http://127.0.0.1:1", "ignareo up", "--coordinator"] { #expect(failure?.text.contains(part) == true) }
  }

  @Test("a server that is not a coordinator counts as unreachable", arguments: ["<html>", ""])
  func somethingElse(_ body: String) throws {
    let failure = try FakeCoordinator.serveCommand { exchange, _ in
      exchange.respond(text: body, status: exchange.request.path == "/nodes" ? 200 : 404)
    } _: { client, _ in
      _ = await #expect(throws: Failure.self) { try await client.fetchJSON("/batches") }
      return await #expect(throws: Failure.self) { try await client.fetchJSON("/nodes") }
    }
    #expect(failure?.status == .unreachable)
  }

  @Test("an outage that outlasts the retry timeout ends the command with its cause and exit status 3")
  func givesUp() throws {
    let failure = try FakeCoordinator.serveCommand { exchange, _ in
      exchange.respond(Problem(status: 503, code: "standby", title: "None is active", detail: "Wait.", retryAfter: 1))
    } _: { client, _ in
      var coordinator = client.coordinator
      coordinator.outages = OutageTimer(timeout: .milliseconds(150))
      let hasty = ClusterClient(coordinator)
      return await #expect(throws: Failure.self) { try await hasty.fetchJSON("/batches") }
    }
    #expect(failure?.status == .unreachable && failure?.text.contains("None is active") == true)
  }

  @Test("a 503 from an active coordinator fails the request, which is not resent")
  func refusal() throws {
    let (failure, count) = try FakeCoordinator.serveCommand { exchange, _ in
      exchange.respond(Problem(status: 503, code: "full", title: "Full", detail: "Later.", retryAfter: 10))
    } _: { client, fake in
      (await #expect(throws: Failure.self) { try await client.fetchJSON("/batches") }, fake.targets.count)
    }
    #expect(failure?.status == .failed && failure?.code == "full" && count == 1)
  }

  @Test("an error names commands instead of endpoints")
  func commands() throws {
    let failure = try FakeCoordinator.serveCommand { exchange, _ in
      exchange.respond(Problem(status: 404, code: "not_found", title: "No such batch", detail: "See GET /batches."))
    } _: { client, _ in
      await #expect(throws: Failure.self) { try await client.fetchJSON("/batches/b1") }
    }
    #expect(failure?.text == "No such batch: See `ignareo batches`.")
  }
}

@Suite struct ProgressFollowerTests {
  @Test("a batch is polled until it has ended, even across a broken connection")
  func follows() throws {
    let (batch, asked) = try FakeCoordinator.serveCommand { exchange, fake in
      switch fake.targets.count {
      case 1: exchange.respond(text: "{\"id\":\"b\",\"state\":\"running\",\"total\":2,\"ok\":1,\"running\":1}")
      case 2: fake.cutConnections()
      default: exchange.respond(text: "{\"id\":\"b\",\"state\":\"done\",\"total\":2,\"ok\":2}")
      }
    } _: { client, fake in
      let (_, batch) = try await ProgressFollower(client, "b", TerminalView()).follow()
      return (batch, fake.targets.count)
    }
    #expect(batch.ok == 2 && batch.hasEnded)
    #expect(asked >= 3)
  }

  @Test("polling stops when its Swift task is canceled")
  func cancelled() throws {
    try FakeCoordinator.serveCommand { exchange, _ in
      exchange.respond(text: "{\"id\":\"b\",\"state\":\"running\",\"total\":2}")
    } _: { client, fake in
      let following = client.loop.spawn { try await ProgressFollower(client, "b", TerminalView()).follow().1 }
      while fake.targets.count < 2 { await client.loop.yield() }
      following.cancel()
      await #expect(throws: Failure.self) { try await following.value }
    }
  }
}
