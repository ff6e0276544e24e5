import Foundation
import Gossip
import HTTP
import JSON
import Swim
import Testing

/// Tests gossip key rotation in a cluster of Ignareo members ("ours") and nodes of HashiCorp's memberlist library
/// ("theirs").
@Suite(
  "Gossip keys in a mixed cluster",
  .enabled(Comment(rawValue: PeerProgram.missing)) { try await PeerProgram.build() }, .timeLimit(.minutes(5)))
struct MixedKeysTests {
  private let old: [UInt8] = Array(0..<16)
  private let new: [UInt8] = Array(100..<132)

  init() { Endurance.shared.begin() }

  @Test("a key rotation across Ignareo and memberlist members loses no member")
  func rotation() async throws {
    try await Scene.play { scene in
      let theirs = try await scene.theirs("theirs", key: old)
      let first = try await scene.process("o1", join: theirs.gossip, key: old)
      let second = try await scene.process("o2", join: theirs.gossip, key: old)
      try await theirs.waitForMembers("o1", "o2", "theirs")
      // Wait for full membership, because a key change does not reach members that are discovered while it is in
      // progress.
      for member in [first, second] {
        try await eventually("ours should know all three") { try await member.states().count == 3 }
      }
      let newFile = try scene.keyFile("new", new)
      let fingerprints = [old, new].map { GossipKey(bytes: $0)!.fingerprint.text }
      func keys(_ words: [String]) async throws -> Int32 {
        let command = try await OurProcess.command(
          ["keys"] + words
            + ["--coordinator", "http://\(first.http)", "--gossip-key-file", try scene.keyFile("old", old)])
        return command.status
      }
      // Install the new key on the Ignareo members, and then on the memberlist node with its own command. Every member
      // must hold both keys before any member uses the new one.
      try await expect(0, try await keys(["install", newFile]), "install")
      try await sendKeyCommand(theirs, "installkey", new)
      try await expect(1, try await keys(["use", fingerprints[1]]), "use, while nobody knows what theirs holds")
      try await expect(0, try await keys(["use", fingerprints[1], "--force"]), "use")
      try await sendKeyCommand(theirs, "usekey", new)
      try await theirs.waitForMembers("o1", "o2", "theirs")
      let last = try await OurProcess.command([
        "keys", "remove", fingerprints[0], "--force", "--coordinator", "http://\(second.http)", "--gossip-key-file",
        newFile,
      ])
      try await expect(0, last.status, "remove: \(last.errors)")
      try await sendKeyCommand(theirs, "removekey", old)
      // A member that joins with only the new key sees all other members.
      let newcomer = try await scene.ours("late", join: theirs.gossip, key: new)
      for name in ["o1", "o2", "theirs"] { try await newcomer.waitForMember(name, .alive) }
      try await theirs.waitForMembers("late", "o1", "o2", "theirs")
      guard theirs.gone.isEmpty else { throw UnmetExpectation("theirs lost \(theirs.gone) on the way") }
    }
  }

  private func sendKeyCommand(_ peer: Peer, _ command: String, _ key: [UInt8]) async throws {
    try peer.send("\(command) \(Peer.hex(key))")
    try await peer.waitForEvent("obeys \(command)") { $0.kind == "keys" && $0.json["text"]?.string == command }
  }

  private func expect(_ expected: Int32, _ status: Int32, _ what: String) async throws {
    guard status == expected else { throw UnmetExpectation("\(what): exit status \(status), not \(expected)") }
  }
}
