import Swim
import Testing

/// Tests gossip labels, which keep separate clusters apart, with Ignareo members ("ours") and nodes of HashiCorp's
/// memberlist library ("theirs").
@Suite(
  "Gossip labels with memberlist nodes",
  .enabled("Debian's memberlist knows no labels; IGNAREO_MEMBERLIST_PEER names a newer peer") {
    try await PeerProgram.supportsLabels()
  }, .timeLimit(.minutes(5)))
struct PeerLabelTests {
  @Test("only members with the same label see each other join and leave", arguments: MemberlistTests.keys)
  func labels(_ key: [UInt8]?) async throws {
    try await Scene.play { scene in
      let theirs = try await scene.theirs("theirs", key: key, more: ["-label", "blue"])
      let ours = try await scene.ours("ours", join: theirs.gossip, key: key, compresses: true, label: "blue")
      let second = try await scene.theirs("second", join: ours.gossip, key: key, more: ["-label", "blue"])
      for name in ["theirs", "second"] { try await ours.waitForMember(name, .alive) }
      for peer in [theirs, second] { try await peer.waitForMembers("ours", "second", "theirs") }
      let stranger = try await scene.ours("green", join: theirs.gossip, key: key, label: "green")
      try await eventually("theirs does not refuse the other label") {
        theirs.transcript.contains("unacceptable label")
      }
      #expect(await stranger.states == ["green": .alive])
      await ours.leave()
      try await theirs.waitForEvent("hears that ours left") { $0.kind == "leave" && $0.name == "ours" }
    }
  }
}
