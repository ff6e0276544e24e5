import Clockwork
import Flags
import Glibc
import HTTP
import Loop
import Swim
import Testing

@testable import Gossip

@Suite("Invalid gossip traffic", .timeLimit(.minutes(2))) struct GarbageTests {
  @Test("malformed datagrams are counted by reason and do not prevent a join")
  func datagrams() async throws {
    let first = try await Party.start("a")
    let stranger = try EventLoop.start(name: "stranger")
    let target = first.membership.boundAddress
    var generator = SplitMix64(seed: 7)
    let noise = (0..<500).map { size in (0..<size).map { _ in UInt8.random(in: 0...255, using: &generator) } }
    let known: [[UInt8]] = [
      [], [200], [7, 255, 0, 1], [12, 0, 0, 0, 0, 0, 1], [9, 0x81], [10, 1, 2], [4, 0xdf, 0xff, 0xff, 0xff, 0xff],
      Array(EncryptedVectors.all[0].sealed),
    ]
    try await stranger.spawn {
      let socket = try UDPSocket(loop: stranger, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { _, _ in }
      for bytes in known + noise { socket.send(bytes, to: target) }
      socket.close()
    }.value
    let second = try await Party.start("b", join: [first.gossip])
    try await first.sees("a", "b")
    let counts = await first.on { $0.dropCounts }
    #expect(counts["bad_checksum"] != nil && counts["unknown_type"] != nil && counts["truncated"] != nil, "\(counts)")
    // Drops are logged at most once a second, regardless of their number.
    #expect(first.lines.text.split(separator: "\n").count { $0.contains("gossip_dropped") } < 10)
    stranger.stop()
    await first.kill()
    await second.kill()
  }

  @Test("repeated drops are logged with exponential backoff, and a new source or reason is logged immediately")
  func lastingStranger() {
    let lines = LogLines()
    var counter = DropCounter(log: Log(level: .debug, format: .text) { lines.append($0) })
    let start = Instant.zero + .seconds(100)
    func come(_ last: UInt8, _ reason: String, at seconds: Int) {
      let source = SocketAddress(ip: "10.0.0.\(last)", port: 40_000 + UInt16(seconds % 1000))!
      counter.record(reason, from: source, "d", remedy: "w", at: start + .seconds(seconds))
    }
    for second in 0..<3600 { come(1, "wrong_key", at: second) }
    // Lines are logged at 0, 1, 3, 7 … 511 seconds, then every ten minutes.
    #expect(lines.text.split(separator: "\n").count == 15)
    come(2, "wrong_key", at: 3600)
    come(1, "label", at: 3601)
    let tail = lines.text.split(separator: "\n").suffix(2).map(String.init)
    #expect(tail[0].contains("from=10.0.0.2:") && tail[1].contains("reason=label"))
    #expect(tail[1].contains("by_reason=label=1"))
    #expect(counter.counts == ["wrong_key": 3601, "label": 1])
  }

  @Test(
    "a malformed stream is counted by reason and closed",
    arguments: [
      ("an unknown type", [200, 1, 2, 3], "unknown_type"), ("a compound", [7, 1, 0], "misplaced_type"),
      ("an answer", [2, 0x81, 0xa5, 0x53, 0x65, 0x71, 0x4e, 0x6f, 1], "unexpected"),
      ("a label", [0xf4, 1, 65, 0, 0x80], "label"), ("a frame longer than allowed", [10, 255, 0, 0, 0], "too_large"),
      ("HTTP", Array("GET / HTTP/1.1\r\n\r\n".utf8), "unknown_type"), ("half a message", [6, 0x83], "truncated"),
    ] as [(String, [UInt8], String)])
  func streams(_ what: String, _ bytes: [UInt8], _ reason: String) async throws {
    var options = MembershipOptions()
    options.name = "a"
    // The LAN profile's ten-second stream timeout lets the bytes arrive in time on a busy machine.
    options.profile = .lan
    let party = try await Party.start(options)
    let stranger = try await Stranger.connect(to: party)
    await stranger.write(bytes)
    if reason == "truncated" { await stranger.close() } else { await stranger.waitForEnd() }
    try await party.waitsForGarbage(reason)
    await party.kill()
    stranger.stop()
  }

  @Test("stalled streams beyond the stream limit do not prevent a member from joining")
  func membersComeFirst() async throws {
    var options = MembershipOptions()
    options.name = "a"
    // The LAN profile lets streams stall for ten seconds.
    options.profile = .lan
    let party = try await Party.start(options)
    let loop = try EventLoop.start(name: "strangers")
    var strangers: [Stranger] = []
    for _ in 0..<200 {
      strangers.append(try await Stranger.connect(to: party.membership.boundAddress, on: loop, sending: [6]))
    }
    try await party.waitsForGarbage("streams_full")
    let second = try await Party.start("b", join: [party.gossip])
    try await second.sees("a", "b")
    #expect(await party.on { $0.dropCounts["stream_timeout"] } == nil, "it waited for them to be closed")
    for stranger in strangers { await stranger.close() }
    loop.stop()
    await party.kill()
    await second.kill()
  }

  @Test("stalled streams are evicted above the stream limit, and the rest are closed at the timeout")
  func stalling() async throws {
    let party = try await Party.start("a")
    let loop = try EventLoop.start(name: "strangers")
    let address = party.membership.boundAddress
    // Connects concurrently. Sequentially, the first stream would time out before the last one connected.
    let strangers = try await withThrowingTaskGroup { group in
      for _ in 0..<140 {
        group.addTask { try await Stranger.connect(to: address, on: loop, sending: [6]) }
      }
      return try await group.reduce(into: [Stranger]()) { $0.append($1) }
    }
    try await party.waitsForGarbage("streams_full")
    for stranger in strangers { await stranger.waitForEnd() }
    try await party.waitsForGarbage("stream_timeout")
    let second = try await Party.start("b", join: [party.gossip])
    try await party.sees("a", "b")
    for stranger in strangers { await stranger.close() }
    loop.stop()
    await party.kill()
    await second.kill()
  }

  @Test("a stream frees its slot as soon as it has received its response")
  func oneAfterTheOther() async throws {
    let party = try await Party.start("a")
    let loop = try EventLoop.start(name: "strangers")
    for _ in 0..<300 {
      let stranger = try await Stranger.connect(to: party.membership.boundAddress, on: loop, sending: [200])
      await stranger.waitForEnd()
      await stranger.close()
    }
    let counts = await party.on { $0.dropCounts }
    // The count is far above the stream limit. On a busy machine, a few streams may time out instead.
    #expect(counts["unknown_type"] ?? 0 > 250 && counts["streams_full"] == nil, "\(counts)")
    loop.stop()
    await party.kill()
  }

  @Test("a flood of joins is added to the member list, and logged with a rate limit and a summary")
  func flood() async throws {
    let party = try await Party.start("a")
    let loop = try EventLoop.start(name: "stranger")
    let target = party.membership.boundAddress
    try await loop.spawn {
      let socket = try UDPSocket(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { _, _ in }
      for packet in 0..<30 {
        let messages = (0..<20).map { number in
          Message.alive(
            Alive(
              incarnation: 1, node: "n\(20 * packet + number)",
              address: Swim.Address(version4: 0x7f00_0002, port: UInt16(1000 + number)), meta: [],
              versions: .memberlistDefault))
        }
        socket.send(Packet.encode(messages), to: target)
      }
      socket.close()
    }.value
    try await party.waits("takes in hundreds") { $0.count > 300 }
    let lines = party.lines
    try await party.waits("sums up") { _ in lines.text.contains("member_events") && lines.text.contains("joined=") }
    #expect(lines.text.split(separator: "\n").count { $0.contains("member_joined") } < 200)
    loop.stop()
    await party.kill()
  }
}

@Suite("Encrypted gossip", .timeLimit(.minutes(2))) struct EncryptedGossipTests {
  @Test("members that share a key form a cluster, also during a key rotation")
  func sameKey() async throws {
    let old = GossipKey.generate()
    let new = GossipKey.generate()
    let before = try KeyFile([old])
    let during = try KeyFile([old, new])
    let first = try await Party.start("a", keyFile: before.path)
    let second = try await Party.start("b", join: [first.gossip], keyFile: during.path)
    try await first.sees("a", "b")
    let after = try KeyFile([new, old])
    let third = try await Party.start("c", join: [second.gossip], keyFile: after.path)
    try await second.sees("a", "b", "c")
    for party in [first, second, third] { await party.kill() }
    withExtendedLifetime([before, during, after]) {}
  }

  @Test("a member with a wrong, missing or unexpected key cannot join, and the cause is counted or logged")
  func wrongKey() async throws {
    let key = try KeyFile([.generate()])
    let first = try await Party.start("a", keyFile: key.path)
    let otherKey = try KeyFile([.generate()])
    let other = try await Party.start("other", join: [first.gossip], keyFile: otherKey.path)
    let none = try await Party.start("none", join: [first.gossip])
    try await first.waitsForGarbage("wrong_key")
    #expect(other.lines.text.contains("join_unreachable"))
    #expect(none.lines.text.contains("it has a gossip key, this member has none"))
    let second = try await Party.start("b", join: [first.gossip], keyFile: key.path)
    try await first.sees("a", "b")
    let plain = try await Party.start("plain")
    let keyed = try await Party.start("keyed", join: [plain.gossip], keyFile: key.path)
    try await plain.waitsForGarbage("encrypted")
    try await plain.sees("plain")
    for party in [first, other, none, second, plain, keyed] { await party.kill() }
    withExtendedLifetime([key, otherKey]) {}
  }

  @Test("a malformed, missing or empty key file is a usage error that gives the line or the cause")
  func badKeyFile() async throws {
    let bad = try KeyFile(text: "# a comment\n\nAAAA\n")
    for (path, words) in [(bad.path, "line 3"), (bad.path + ".missing", "No such file"), ("/dev/null", "no key")] {
      do {
        _ = try await Party.start("a", keyFile: path)
        Issue.record("it started with \(path)")
      } catch let error as StartError {
        #expect(error.exitStatus == 2 && error.text.hasPrefix("flag --gossip-key-file: "))
        #expect(error.text.lowercased().contains(words.lowercased()), "\(error.text)")
      }
    }
  }
}

extension Party {
  func waitsForGarbage(_ reason: String) async throws {
    let isCounted = await loop.spawn { [membership, loop] in
      let deadline = loop.now + .seconds(20)
      while membership.dropCounts[reason] == nil, loop.now < deadline {
        try? await loop.sleep(for: .milliseconds(10))
      }
      return membership.dropCounts[reason] != nil
    }.value
    let counts = await on { $0.dropCounts }
    #expect(isCounted, "\(reason) is not among \(counts)")
  }
}
