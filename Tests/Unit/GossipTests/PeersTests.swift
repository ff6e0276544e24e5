import Clockwork
import Glibc
import HTTP
import Loop
import Swim
import Testing

@testable import Gossip

@Suite("Peers persisted on disk", .timeLimit(.minutes(2))) struct PeersTests {
  private func peer(_ number: Int, lastAlive: Int64 = 1_767_225_600) -> SavedPeer {
    SavedPeer(
      name: "n \(number)", address: SocketAddress(ip: "10.0.0.7", port: UInt16(1000 + number))!, lastAlive: lastAlive)
  }

  /// Starts a coordinator without seeds, which can join only through the peers file in its data directory.
  private func remembering(_ name: String, in directory: String) async throws -> Party {
    var options = MembershipOptions()
    options.name = name
    options.profile = .local
    return try await Party.start(options, role: .coordinator, dataDirectory: directory)
  }

  @Test("a coordinator that restarts at another address waits until its previous instance is declared dead")
  func predecessor() async throws {
    let directory = try TemporaryDirectory()
    let node = try await Party.start("n")
    let killed = try await Party.start("c", join: [node.gossip], role: .coordinator)
    try await node.sees("c", "n")
    let file = try PeersFile.open(directory: directory.path)
    try file.write([SavedPeer(name: "n", address: node.membership.boundAddress, lastAlive: 1_767_225_600)])
    file.close()
    await killed.kill()
    let next = try await remembering("c", in: directory.path)
    try await next.sees("c", "n")
    await next.kill()
    await node.kill()
  }

  @Test("peers round-trip through the file, and a write replaces the previous contents entirely")
  func roundTrip() throws {
    let directory = try TemporaryDirectory()
    let file = try PeersFile.open(directory: directory.path)
    #expect(try file.read().peers == [])
    try file.write((0..<40).map { peer($0) })
    let version6 = SavedPeer(name: "six", address: SocketAddress(ip: "::1", port: 7946)!, lastAlive: 0)
    try file.write([peer(1), version6])
    let (peers, badLines) = try file.read()
    #expect(peers == [peer(1), version6] && badLines == 0)
    #expect(directory.names == ["peers", "peers.lock"])
    #expect(directory.read("peers").hasSuffix("10.0.0.7:1001 1767225600 n 1\n[::1]:7946 0 six\n"))
    file.close()
  }

  @Test("malformed lines are skipped and counted, and the number of peers read is limited")
  func corrupt() throws {
    let bad = [
      "", "garbage", "10.0.0.7 5 n1", "10.0.0.7:0 5 n1", "host:7946 5 n1", "10.0.0.7:7946 -1 n1", "10.0.0.7:7946 5 ",
      "10.0.0.7:7946 5", "10.0.0.7:99999 5 n1", "10.0.0.7:7946 5 n\u{1}",
      "10.0.0.7:7946 5 " + String(repeating: "n", count: 256),
    ]
    let text = bad.joined(separator: "\n") + "\n# a comment\n10.0.0.7:7946 5 good\n"
    let (peers, badLines) = PeersFile.parse(Array(text.utf8)[...])
    #expect(peers.map(\.name) == ["good"] && badLines == bad.count - 1)
    #expect(PeersFile.parse([0xff, 0xfe, 0x0a, 0]).badLines == 2)
    let many = PeersFile.parse(PeersFile.text(of: (0..<2000).map { peer($0) })[...])
    #expect(many.peers.count == GossipLimits.maxSavedPeers && many.badLines == 0)
  }

  @Test("the data directory is created with its parents and locked, and a file in its path is an error")
  func directory() throws {
    let directory = try TemporaryDirectory()
    let deep = directory.path + "/a/b"
    let first = try PeersFile.open(directory: deep)
    #expect(throws: FileError.self) { try PeersFile.open(directory: deep) }
    do { _ = try PeersFile.open(directory: deep) } catch {
      #expect(PeersFile.message(of: error, in: deep).contains("another process uses the directory \(deep)"))
    }
    first.close()
    try PeersFile.open(directory: deep).close()
    try directory.write("file", "")
    do {
      _ = try PeersFile.open(directory: directory.path + "/file/data")
      Issue.record("a folder within a file")
    } catch {
      #expect(error.text.lowercased().contains("not a directory"), "\(error.text)")
    }
    for name in ["/a/b/peers.lock", "/a/b", "/a"] { _ = remove(directory.path + name) }
  }

  @Test("a member that left and restarts at another address without seeds rejoins through its peers file")
  func findsItsCluster() async throws {
    let directory = try TemporaryDirectory()
    let first = try await remembering("c", in: directory.path)
    let others = [
      try await Party.start("n1", join: [first.gossip]), try await Party.start("n2", join: [first.gossip]),
    ]
    try await first.sees("c", "n1", "n2")
    // Peers do not reconnect to a member that left, nor know its new address, so it needs the peers file to rejoin.
    await first.leave()
    let remembered = directory.read("peers")
    #expect(remembered.contains("\(others[0].gossip) ") && remembered.contains(" n2\n") && !remembered.contains(" c\n"))
    for other in others { try await other.sees("n1", "n2") }
    let again = try await remembering("c", in: directory.path)
    for party in [again] + others { try await party.sees("c", "n1", "n2") }
    for party in [again] + others { await party.kill() }
  }

  @Test("members that left are removed from the peers file, and dead members are kept")
  func departures() async throws {
    let directory = try TemporaryDirectory()
    let first = try await remembering("c", in: directory.path)
    let dying = try await Party.start("dying", join: [first.gossip])
    try await first.sees("c", "dying")
    await dying.kill()
    // The third member joins only afterward, to keep the timeout of an unconfirmed suspicion short.
    try await first.waits("dying is dead") { $0.contains { $0.name == "dying" && $0.state == .dead } }
    let leaving = try await Party.start("leaving", join: [first.gossip])
    try await first.sees("c", "leaving")
    await leaving.leave()
    try await first.waits("one has left and one is dead") { members in
      Set(members.map { "\($0.name) \($0.state)" }) == ["c alive", "dying dead", "leaving left"]
    }
    try await first.waits("writes it down") { _ in
      directory.read("peers").contains(" dying\n") && !directory.read("peers").contains(" leaving\n")
    }
    await first.kill()
  }

  @Test("a flush during a save waits for that save and also writes later changes")
  func saveTwice() async throws {
    let directory = try TemporaryDirectory()
    let loop = try EventLoop.start(name: "memory")
    let memory = await loop.spawn {
      let memory = PeerTracker(directory: directory.path, on: loop, log: .silent)
      func join(_ name: String, _ port: UInt16) {
        let member = ClusterMember(
          name: name, gossip: SocketAddress(ip: "10.0.0.7", port: port)!, state: .alive, incarnation: 1,
          since: WallClock.now, meta: .foreign)
        memory.record(.joined, member)
      }
      join("first", 1)
      let first = loop.spawn { await memory.save() }
      await loop.yield()
      join("second", 2)
      await memory.flush()
      let text = directory.read("peers")
      #expect(text.contains(" first\n") && text.contains(" second\n"), "\(text)")
      await first.value
      return memory
    }.value
    await loop.spawn { memory.close() }.value
    loop.stop()
  }

  @Test("a failed save is logged, leaves no temporary file, and is retried by the next flush")
  func failedSave() async throws {
    let directory = try TemporaryDirectory()
    let loop = try EventLoop.start(name: "memory")
    let lines = LogLines()
    let memory = await loop.spawn {
      PeerTracker(directory: directory.path, on: loop, log: Log(level: .debug, format: .text) { lines.append($0) })
    }.value
    func join(_ name: String, _ port: UInt16) async {
      await loop.spawn {
        let member = ClusterMember(
          name: name, gossip: SocketAddress(ip: "10.0.0.7", port: port)!, state: .alive, incarnation: 1,
          since: WallClock.now, meta: .foreign)
        memory.record(.joined, member)
      }.value
    }
    // A directory at the file's path makes the save fail, because a file cannot replace it.
    #expect(mkdir(directory.path + "/peers", 0o700) == 0)
    await join("first", 1)
    await loop.spawn { await memory.save() }.value
    #expect(lines.text.contains("peers_not_saved"), "\(lines.text)")
    #expect(rmdir(directory.path + "/peers") == 0)
    await loop.spawn { await memory.flush() }.value
    #expect(directory.read("peers").contains(" first\n"))
    #expect(directory.names == ["peers", "peers.lock"], "nothing is left of what failed")
    await loop.spawn { memory.close() }.value
    loop.stop()
  }

  @Test("a member with an unusable or locked data directory still starts, and logs the problem")
  func unusable() async throws {
    let directory = try TemporaryDirectory()
    try directory.write("file", "")
    let party = try await remembering("c", in: directory.path + "/file")
    #expect(party.lines.text.contains("peers_not_remembered"))
    let first = try await remembering("a", in: directory.path)
    let second = try await remembering("b", in: directory.path)
    #expect(second.lines.text.contains("another process uses the directory"))
    #expect(!first.lines.text.contains("peers_not_remembered"))
    for party in [party, first, second] { await party.kill() }
  }
}
