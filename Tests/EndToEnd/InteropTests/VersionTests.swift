import Foundation
import HTTP
import Swim
import Testing

@Suite(
  "Protocol versions of real peers",
  .enabled(Comment(rawValue: PeerProgram.missing)) { try await PeerProgram.build() }, .timeLimit(.minutes(5)))
struct VersionTests {
  init() { Endurance.shared.begin() }

  /// With protocol version 1, memberlist pads encrypted messages, and it contacts peers on its own port number
  /// regardless of the ports that they advertise.
  @Test("a peer that uses protocol version 1 and its legacy encryption joins, is probed, and is detected as dead")
  func oldest() async throws {
    try await Scene.play { scene in
      let key: [UInt8] = Array(0..<16)
      let ours = try await scene.ours("ours", key: key)
      let samePort = Authority(host: "127.0.0.2", port: ours.gossip.port)
      let theirs = try await scene.theirs("theirs", join: ours.gossip, key: key, at: samePort, more: ["-proto", "1"])
      try await ours.waitForMember("theirs", .alive)
      try await theirs.waitForMembers("ours", "theirs")
      theirs.kill9()
      try await ours.waitForMember("theirs", .dead)
    }
  }

  @Test(
    "a Serf agent with incompatible protocol versions is not joined, and the member logs the reason",
    .enabled(if: SerfAgent.program != nil, "Debian's serf is missing: Tests/run --all installs it"))
  func serf() async throws {
    try await Scene.play { scene in
      let agent = try SerfAgent("serf")
      scene.add("serf", { agent.outputText }) { agent.kill9() }
      try await eventually("serf is not ready") {
        agent.outputText.contains("agent: Serf agent starting") && agent.isListening
      }
      let ours = try await scene.ours("ours", join: agent.gossip)
      try await eventually("ours does not say that the versions disagree") {
        ours.lines.text.contains("versions_disagree")
      }
      #expect(await ours.states == ["ours": .alive])
      #expect(!agent.outputText.contains("EventMemberJoin: ours"))
    }
  }
}
