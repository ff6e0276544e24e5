import Clockwork
import FakeCoordinators
import HTTP
import Loop
import Net
import Testing

@testable import IgnareoClient

@Suite struct FailoverTests {
  private static func url(_ text: String) -> CoordinatorURL { CoordinatorURL(text)! }

  @Test(
    "a redirect to an unlisted URL exposes no token and drops no TLS",
    arguments: [
      ("http://a", "http://b", "", true), ("https://a", "http://b", "", false), ("https://a", "https://b", "", true),
      ("http://a", "http://b", "token", false), ("https://a", "https://b", "token", false),
      ("https://a", "https://b", "token ca", true), ("https://a", "http://a", "token ca", false),
      ("http://a", "https://a", "token", true),
    ])
  func trust(_ source: String, _ target: String, _ given: String, _ isFollowed: Bool) {
    var credentials = ClientCredentials()
    credentials.token = given.isEmpty ? nil : "t"
    credentials.caBundle = given.hasSuffix("ca") ? "PEM" : nil
    #expect(Self.url(source).mayRedirect(to: Self.url(target), credentials) == isFollowed)
  }

  @Test("a redirect target is tried next if it is listed and last if it is not, and no URL is tried twice")
  func order() {
    let listed = ["http://a", "http://b", "http://c"].map(Self.url)
    var round = FailoverRound(listed, first: listed[0])
    var tried: [String] = []
    while let url = round.next() {
      tried.append(url.description)
      for target in ["http://a", "http://x", "http://C:80"] { round.redirect(to: Self.url(target)) }
    }
    #expect(tried == ["http://a", "http://c", "http://b", "http://x"])
  }

  @Test("after a lost response, a request goes only to the same URL or the same journal")
  func resends() {
    let first = Self.url("http://a")
    let second = Self.url("http://b")
    var known = ResendGuard()
    var unknown = ResendGuard()
    #expect(known.allows(second, journal: "other"))
    known.recordLostResponse(from: first, journal: "group")
    #expect(known.allows(second, journal: "group") && known.allows(first, journal: nil))
    #expect(!known.allows(second, journal: "other") && !known.allows(second, journal: nil))
    unknown.recordLostResponse(from: first, journal: nil)
    #expect(unknown.allows(first, journal: nil) && !unknown.allows(second, journal: nil))
  }

  @Test("an endless chain of redirects ends")
  func chain() {
    var round = FailoverRound([Self.url("http://a")], first: Self.url("http://a"))
    var count = 0
    while round.next() != nil, count < 100 {
      count += 1
      round.redirect(to: Self.url("http://h\(count)"))
    }
    #expect(count < 10)
  }

  @Test("idle time on a results stream does not count toward the retry timeout")
  func quietStream() throws {
    let after = try FakeCoordinator.serve { exchange, fake in
      let isFirst = fake.targets.count < 3
      guard exchange.request.path == "/batches/b/results" else {
        return exchange.respond(text: #"{"id":"b","state":"\#(isFirst ? "running" : "done")","total":1,"ok":1}"#)
      }
      guard isFirst else { return exchange.respond(text: "{\"seq\":1,\"index\":0}\n") }
      exchange.startStream(status: 200)
      exchange.loop.schedule(after: .milliseconds(200)) { exchange.abort() }
    } _: { client, _ in
      var hasty = client
      hasty.outages = OutageTimer(timeout: .milliseconds(100))
      let reader = ResultReader(hasty, "b", after: 0) { _ in }
      try await reader.read(follow: true)
      return reader.cursor
    }
    #expect(after == 1)
  }

  @Test("the retry timeout of a results stream starts when its batch is first seen to have ended")
  func endedWhileIdle() throws {
    let after = try FakeCoordinator.serve { exchange, fake in
      switch fake.targets.count {
      case 1, 3:
        exchange.startStream(status: 200)
        exchange.loop.schedule(after: .milliseconds(fake.targets.count == 1 ? 10 : 600)) { exchange.abort() }
      case 2: exchange.respond(text: #"{"id":"b","state":"running"}"#)
      case 5: exchange.respond(text: "{\"seq\":1,\"index\":0}\n")
      default: exchange.respond(text: #"{"id":"b","state":"done","ok":1}"#)
      }
    } _: { client, _ in
      var hasty = client
      hasty.outages = OutageTimer(timeout: .milliseconds(500))
      let reader = ResultReader(hasty, "b", after: 0) { _ in }
      try await reader.read(follow: true)
      return reader.cursor
    }
    #expect(after == 1)
  }

  @Test("a reader that is cancelled leaves its coordinator preferred")
  func cancelledReader() throws {
    try FakeCoordinator.serve { exchange, _ in
      exchange.startStream(status: 200)
      exchange.write(Array("{\"seq\":1,\"index\":0}\n".utf8))
    } _: { single, _ in
      let client = CoordinatorClient(
        single.http, CoordinatorGroup(single.group.listed + [Self.url("http://127.0.0.1:1")]))
      let reader = ResultReader(client, "b", after: 0) { _ in }
      let reading = client.loop.spawn { try? await reader.read(follow: true) }
      try await client.loop.yield(until: { reader.cursor == 1 })
      reading.cancel()
      await reading.value
      #expect(client.group.preferred == single.group.preferred && client.group.probes.isEmpty)
    }
  }

  @Test("one probe ends all requests to a frozen coordinator, which may have received them")
  func frozen() throws {
    try FakeCoordinator.serve { _, _ in
    } _: { single, fake in
      var client = CoordinatorClient(
        single.http, CoordinatorGroup(single.group.listed + [Self.url("http://127.0.0.1:1")]))
      client.outages = OutageTimer(timeout: .zero)
      let sends = (0..<3).map { _ in
        client.loop.spawn { [client] in
          await #expect(throws: ClientError.self) { try await client.send(client.request("/a", method: "POST")) }
        }
      }
      for send in sends {
        let error = await send.value
        #expect(error?.kind == .unavailable && error?.mayHaveArrived == true && error?.advice == nil)
      }
      #expect(fake.targets == ["/a", "/a", "/a", "/healthz"] && client.group.probes.isEmpty)
    }
  }
}
