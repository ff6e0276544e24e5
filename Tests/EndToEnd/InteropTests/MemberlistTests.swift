import Gossip
import HTTP
import JSON
import Loop
import Swim
import Testing

/// Tests gossip interoperability with HashiCorp's memberlist library. "Ours" is an Ignareo member, and "theirs" is a Go
/// process that runs memberlist.
@Suite(
  "Interoperability with memberlist nodes",
  .enabled(Comment(rawValue: PeerProgram.missing)) { try await PeerProgram.build() }, .timeLimit(.minutes(5)))
struct MemberlistTests {
  /// Gossip keys: none (unencrypted), AES-128 and AES-256.
  static let keys: [[UInt8]?] = [nil, Array(0..<16), Array(100..<132)]

  init() { Endurance.shared.begin() }

  @Test("a memberlist node joins an Ignareo member, and is declared dead when killed", arguments: keys)
  func theirsJoins(_ key: [UInt8]?) async throws {
    try await Scene.play { scene in
      let ours = try await scene.ours("ours", key: key)
      let theirs = try await scene.theirs("theirs", join: ours.gossip, key: key)
      try await theirs.waitForEvent("has joined") { $0.kind == "joined" }
      let seen = try await ours.waitForMember("theirs", .alive)
      #expect(seen.meta == .foreign && seen.gossip.port == theirs.gossip.port)
      try await theirs.waitForMembers("ours", "theirs")
      // The Ignareo member describes itself in its node metadata, which the memberlist node prints as text.
      try await theirs.waitForEvent("reads our meta") { event in
        event.kind == "join" && event.name == "ours"
          && MemberMeta(bytes: Array((event.json["meta"]?.string ?? "").utf8)).http?.port == 55568
      }
      theirs.kill9()
      try await ours.waitForMember("theirs", .dead)
    }
  }

  @Test(
    "an Ignareo member joins a memberlist node, which then sees its metadata change and its leave",
    arguments: keys)
  func oursJoins(_ key: [UInt8]?) async throws {
    try await Scene.play { scene in
      let theirs = try await scene.theirs("theirs", key: key)
      let ours = try await scene.ours("ours", join: theirs.gossip, key: key)
      try await ours.waitForMember("theirs", .alive)
      try await theirs.waitForMembers("ours", "theirs")
      await ours.drain()
      try await theirs.waitForEvent("hears that ours drains") { event in
        event.kind == "update" && event.json["meta"]?.string?.contains(#""draining":true"#) == true
      }
      await ours.leave()
      try await theirs.waitForEvent("hears that ours left") { $0.kind == "leave" && $0.name == "ours" }
      try await theirs.waitForMembers("theirs")
    }
  }

  @Test(
    "a memberlist node joins an ignareo process, appears in its GET /nodes, and sees it leave on SIGTERM",
    arguments: ["node", "coordinator"])
  func realProcess(_ role: String) async throws {
    try await Scene.play { scene in
      let ours = try await scene.process("ours", role: role)
      let theirs = try await scene.theirs("theirs", join: ours.gossip)
      var states: [String: String] = [:]
      try await eventually("ours lists \(states)") {
        states = try await ours.states()
        return states == ["ours": "alive", "theirs": "alive"]
      }
      try await theirs.waitForMembers("ours", "theirs")
      ours.stop()
      try await theirs.waitForEvent("hears that ours left") { $0.kind == "leave" && $0.name == "ours" }
    }
  }

  @Test("a memberlist node that leaves is listed as left, not as dead", arguments: [keys[0], keys[1]])
  func theirsLeaves(_ key: [UInt8]?) async throws {
    try await Scene.play { scene in
      let ours = try await scene.ours("ours", key: key)
      let theirs = try await scene.theirs("theirs", join: ours.gossip, key: key)
      try await ours.waitForMember("theirs", .alive)
      try theirs.send("leave")
      try await ours.waitForMember("theirs", .left)
    }
  }

  @Test("memberlist detects an ignareo process that is killed with -9", arguments: [keys[0], keys[2]])
  func oursDies(_ key: [UInt8]?) async throws {
    try await Scene.play { scene in
      let theirs = try await scene.theirs("theirs", key: key)
      let ours = try await scene.process("ours", join: theirs.gossip, key: key)
      try await theirs.waitForMembers("ours", "theirs")
      ours.kill9()
      try await theirs.waitForEvent("finds ours failed") { $0.kind == "leave" && $0.name == "ours" }
      #expect(theirs.transcript.contains("Marking ours as failed"))
    }
  }

  @Test("members of each implementation discover each other through the other", arguments: [keys[0], keys[2]])
  func mixed(_ key: [UInt8]?) async throws {
    try await Scene.play { scene in
      let middle = try await scene.theirs("t1", key: key)
      let first = try await scene.ours("o1", join: middle.gossip, key: key)
      let second = try await scene.ours("o2", join: middle.gossip, key: key, compresses: true)
      let last = try await scene.theirs("t2", join: second.gossip, key: key)
      for member in [first, second] {
        for name in ["o1", "o2", "t1", "t2"] { try await member.waitForMember(name, .alive) }
      }
      try await middle.waitForMembers("o1", "o2", "t1", "t2")
      try await last.waitForMembers("o1", "o2", "t1", "t2")
      await first.leave()
      await second.leave()
      try await middle.waitForMembers("t1", "t2")
    }
  }

  @Test("memberlist reads Ignareo's compressed streams and datagrams", arguments: [keys[0], keys[1]])
  func compression(_ key: [UInt8]?) async throws {
    try await Scene.play { scene in
      let theirs = try await scene.theirs("theirs", key: key, more: ["-compress=false"])
      let ours = try await scene.ours("ours", join: theirs.gossip, key: key, compresses: true)
      try await ours.waitForMember("theirs", .alive)
      try await theirs.waitForMembers("ours", "theirs")
      // Draining changes the metadata, which makes the alive message long enough to benefit from compression.
      await ours.drain()
      try await theirs.waitForEvent("reads a compressed change") { $0.kind == "update" && $0.name == "ours" }
      await ours.leave()
      try await theirs.waitForEvent("reads a compressed leave") { $0.kind == "leave" && $0.name == "ours" }
      #expect(!theirs.transcript.contains("[ERR]"), "\(theirs.transcript)")
    }
  }

  @Test("memberlist accepts an Ignareo member that left and rejoins with the same name on another port")
  func restart() async throws {
    try await Scene.play { scene in
      let theirs = try await scene.theirs("theirs")
      let before = try await scene.ours("ours", join: theirs.gossip)
      try await theirs.waitForMembers("ours", "theirs")
      await before.leave()
      try await theirs.waitForMembers("theirs")
      let after = try await scene.ours("ours", join: theirs.gossip)
      try await theirs.waitForMembers("ours", "theirs")
      try await after.waitForMember("theirs", .alive)
    }
  }

  @Test("neither side declares a member dead during a minute of probing, with or without encryption")
  func endurance() async throws {
    for failure in try await Endurance.shared.failures() { Issue.record("\(failure)") }
  }
}
