import Clockwork
import Digests
import HTTP
import JSON
import Loop
import Net
import Swim
import Testing

@testable import Gossip

@Suite("Key rotation in a running cluster", .timeLimit(.minutes(2))) struct ClusterKeysTests {
  /// A cluster of three members, each with its own key file. Key requests go through the first member.
  private struct Three {
    let old = GossipKey.generate()
    let new = GossipKey.generate()
    let files: [KeyFile]
    let parties: [Party]
    let keys: ClusterKeys

    init() async throws {
      let old = old
      files = try (0..<3).map { _ in try KeyFile([old]) }
      let first = try await Party.start("a", keyFile: files[0].path)
      var parties = [first]
      for (name, file) in zip(["b", "c"], files.dropFirst()) {
        parties.append(try await Party.start(name, join: [first.gossip], keyFile: file.path))
      }
      for party in parties { try await party.sees("a", "b", "c") }
      self.parties = parties
      keys = ClusterKeys(membership: first.membership)
    }

    func report() async -> KeyReport { await parties[0].loop.spawn { [keys] in await keys.report() }.value }

    func make(_ change: KeyChange, isForced: Bool = false) async throws -> KeyReport {
      try await parties[0].loop.spawn { [keys] in try await keys.apply(change, isForced: isForced) }.value
    }

    func end() async { for party in parties { await party.kill() } }

    func heldEverywhere(_ expected: [GossipKey], _ report: KeyReport) throws {
      #expect(report.isSuccessful)
      #expect(report.members.map(\.keys) == Array(repeating: expected.map(\.fingerprint), count: 3))
      for file in files { #expect(try Keyring.reading(file: file.path).keys == expected) }
    }
  }

  @Test("install, use and remove update every member's keyring and key file, and no member is suspected")
  func rotation() async throws {
    let three = try await Three()
    try three.heldEverywhere([three.old], await three.report())
    try three.heldEverywhere([three.old, three.new], try await three.make(.install(three.new)))
    // Changes are idempotent, so one that failed halfway can be repeated.
    try three.heldEverywhere([three.old, three.new], try await three.make(.install(three.new)))
    try three.heldEverywhere([three.new, three.old], try await three.make(.use(three.new.fingerprint)))
    try three.heldEverywhere([three.new], try await three.make(.remove(three.old.fingerprint)))
    for party in three.parties {
      try await party.sees("a", "b", "c")
      #expect(!party.lines.text.contains("member_suspected") && !party.lines.text.contains("member_died"))
      for key in [three.old, three.new] { #expect(!party.lines.text.contains(key.base64)) }
      #expect(party.lines.text.contains(three.new.fingerprint.text))
    }
    let late = try KeyFile([three.new])
    let newcomer = try await Party.start("d", join: [three.parties[0].gossip], keyFile: late.path)
    try await newcomer.sees("a", "b", "c", "d")
    await newcomer.kill()
    await three.end()
  }

  @Test("a key change that would cut off members is rejected with their names before anything changes")
  func refusals() async throws {
    let three = try await Three()
    await #expect(throws: UnsafeKeyChange.notInstalledOn(["a", "b", "c"])) {
      try await three.make(.use(three.new.fingerprint))
    }
    await #expect(throws: UnsafeKeyChange.inUse(["a", "b", "c"])) {
      try await three.make(.remove(three.old.fingerprint), isForced: true)
    }
    try three.heldEverywhere([three.old], await three.report())
    await three.end()
  }

  @Test("a member that cannot write its key file keeps its keys and reports the error; the others apply the change")
  func unwritable() async throws {
    let three = try await Three()
    // The key file disappears, as if its directory had been unmounted.
    three.files[1].remove()
    let report = try await three.make(.install(three.new))
    #expect(!report.isSuccessful)
    #expect(report.members.map { $0.keys?.count } == [2, nil, 2])
    guard case .failed(let reason) = report.members[1].outcome else {
      Issue.record("\(report.members[1].outcome)")
      return
    }
    #expect(reason.contains("cannot be written"))
    // Member b still has only the old key, so the new key must not become the primary key.
    await #expect(throws: UnsafeKeyChange.notInstalledOn(["b"])) { try await three.make(.use(three.new.fingerprint)) }
    try await three.parties[0].sees("a", "b", "c")
    await three.end()
  }

  @Test("an unreachable member blocks a key change unless the change is forced")
  func silent() async throws {
    let three = try await Three()
    _ = try await three.make(.install(three.new))
    await three.parties[2].kill()
    // Member c is still listed as alive or suspect, but its port is closed.
    await #expect(throws: UnsafeKeyChange.unknownKeys(["c"])) { try await three.make(.use(three.new.fingerprint)) }
    let report = try await three.make(.use(three.new.fingerprint), isForced: true)
    #expect(report.members.prefix(2).map { $0.keys?.first } == [three.new.fingerprint, three.new.fingerprint])
    try await three.parties[0].waits("c is dead") { $0.contains { $0.name == "c" && $0.state == .dead } }
    // A dead member may only be partitioned, and would then return with a key that no other member has.
    for change in [KeyChange.use(three.new.fingerprint), .remove(three.old.fingerprint)] {
      await #expect(throws: UnsafeKeyChange.missedBy(["c"])) { try await three.make(change) }
    }
    // A forced change succeeds, and the report marks the dead member as skipped.
    let after = try await three.make(.remove(three.old.fingerprint), isForced: true)
    guard case .skipped = after.members[2].outcome else {
      Issue.record("\(after.members[2].outcome)")
      return
    }
    #expect(after.isSuccessful)
    await three.parties[0].kill()
    await three.parties[1].kill()
  }

  @Test("of two concurrent conflicting key changes, exactly one succeeds, and all keyrings stay identical")
  func atOnce() async throws {
    let three = try await Three()
    _ = try await three.make(.install(three.new))
    _ = try await three.make(.use(three.new.fingerprint))
    let second = ClusterKeys(membership: three.parties[1].membership)
    let old = three.old.fingerprint
    let loop = three.parties[1].loop
    // Each change is safe alone. Together they would make some members encrypt with a key that others have removed.
    async let used = three.make(.use(old))
    async let removed = loop.spawn { try await second.apply(.remove(old), isForced: false) }.value
    var made: [Bool] = []
    do { made.append(try await used.isSuccessful) } catch let error as UnsafeKeyChange { made.append(false); _ = error }
    do { made.append(try await removed.isSuccessful) } catch let error as UnsafeKeyChange {
      made.append(false); _ = error
    }
    #expect(made.count { $0 } == 1, "\(made)")
    let after = await three.report().members.map(\.keys)
    #expect(Set(after).count == 1, "\(after)")
    for party in three.parties { try await party.sees("a", "b", "c") }
    await three.end()
  }

  @Test("a member rejects a key change that was validated against a keyring other than its current one")
  func overtaken() async throws {
    let key = GossipKey.generate()
    let file = try KeyFile([key])
    let party = try await Party.start("a", keyFile: file.path)
    func give(_ expected: [KeyFingerprint]) async -> KeyResponse {
      await party.loop.spawn { [membership = party.membership] in
        await withUnsafeContinuation { (continuation: UnsafeContinuation<KeyResponse, Never>) in
          membership.keyringService.handle(.list) { response in
            guard case .success(_, let challenge) = response else { return continuation.resume(returning: response) }
            let order = KeyRequest.change(.install(.generate()), challenge: challenge, expected: expected)
            membership.keyringService.handle(order) { continuation.resume(returning: $0) }
          }
        }
      }.value
    }
    #expect(await give([GossipKey.generate().fingerprint]) == .conflict)
    #expect(await give([]) == .conflict)
    guard case .success(let keys, _) = await give([key.fingerprint]) else {
      Issue.record("refused")
      return
    }
    #expect(keys.count == 2)
    #expect(await give([key.fingerprint]) == .conflict)
    await party.kill()
  }

  @Test("a key request over HTTP needs a cluster key and a fresh challenge, and cannot be replayed")
  func http() async throws {
    let three = try await Three()
    let first = three.parties[0]
    let server = try await first.loop.spawn { [keys = three.keys] in
      let address = SocketAddress(ip: "127.0.0.1", port: 0)!
      return try HTTPServer(loop: first.loop, address: address, handler: API(KeysEndpoint(membership: keys.membership)))
    }.value
    let url = "http://\(await first.loop.spawn { server.localAddress }.value)/keys"
    func ask(_ body: [UInt8]? = nil) async throws -> (status: Int, value: JSONValue) {
      try await first.loop.spawn {
        let client = HTTPClient(loop: first.loop)
        defer { client.close() }
        var request = HTTPClientRequest(url, method: body == nil ? "GET" : "POST")
        request.body = body.map { .bytes($0) } ?? .none
        let response = try await client.fetch(request)
        return (response.status, try JSONValue.parse(response.body))
      }.value
    }
    func order(_ key: GossipKey) async throws -> [UInt8] {
      let challenge = try #require(try await ask().value["challenge"]?.string)
      let order = SealedKeyRequest(.install(three.new), isForced: false, challenge: challenge)
      return try #require(order).sealed(with: key)
    }
    let stranger = try await ask(try await order(.generate()))
    #expect(stranger.status == 403 && stranger.value["type"]?.string?.hasSuffix("wrong_key") == true)
    let good = try await order(three.old)
    let done = try await ask(good)
    #expect(done.status == 200 && done.value["ok"]?.bool == true)
    let again = try await ask(good)
    #expect(again.status == 409 && again.value["type"]?.string?.hasSuffix("stale_order") == true)
    for body in ["", "{}", #"{"sealed":"!"}"#, #"{"sealed":""}"#] {
      #expect(try await ask(Array(body.utf8)).status >= 400)
    }
    // A captured gossip packet is not accepted as a key request.
    let gossip = Keyring(keys: [three.old])!.seal(Array(#"{"order":"remove"}"#.utf8))
    #expect(try await ask(Array(#"{"sealed":"\#(Base64.encode(gossip))"}"#.utf8)).status == 403)
    for key in [three.old, three.new] { #expect(try await !ask().value.text.contains(key.base64)) }
    await first.loop.spawn { server.close() }.value
    await three.end()
  }

  private final class API: HTTPHandler, @unchecked Sendable {
    // Guarded by: the loop's thread, on which the server calls it.
    let view: KeysEndpoint
    init(_ view: KeysEndpoint) { self.view = view }
    func handle(_ exchange: HTTPExchange) { view.respond(to: exchange) }
  }
}
