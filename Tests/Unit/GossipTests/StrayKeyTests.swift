import HTTP
import Loop
import Swim
import Testing

@testable import Gossip

@Suite("Members with outdated gossip keys", .timeLimit(.minutes(2))) struct StrayKeyTests {
  @Test("a member that missed a key rotation rejoins once the old key is reinstalled, and can receive the new key")
  func strayIsRepaired() async throws {
    let old = GossipKey.generate()
    let new = GossipKey.generate()
    let files = try (0..<3).map { _ in try KeyFile([old]) }
    let first = try await Party.start("a", keyFile: files[0].path)
    let second = try await Party.start("b", join: [first.gossip], keyFile: files[1].path)
    let stray = try await Party.start("c", join: [first.gossip], keyFile: files[2].path)
    for party in [first, second, stray] { try await party.sees("a", "b", "c") }
    // Simulates c being partitioned while the others rotate to the new key.
    for party in [first, second] { await party.hold([new]) }
    try await first.waits("c is dead") { $0.contains { $0.name == "c" && $0.state == .dead } }
    // With the old key reinstalled, a and b can decrypt c's packets, and they reply with the key that c uses.
    for party in [first, second] { await party.hold([new, old]) }
    for party in [first, second, stray] { try await party.sees("a", "b", "c") }
    try await first.waits("says what c lacks") {
      $0.first { $0.name == "c" }?.problem?.contains("keys install") == true
    }
    #expect(first.lines.text.contains("gossip_key_missing") && first.lines.text.contains(old.fingerprint.text))
    #expect(!first.lines.text.contains("gossip_key_adopted"))
    // Applies the suggested remedy through a member that has both keys.
    let keys = ClusterKeys(membership: first.membership)
    let report = try await first.loop.spawn { try await keys.apply(.install(new), isForced: false) }.value
    #expect(report.members.map(\.keys?.count) == [2, 2, 2])
    #expect(try Keyring(reading: files[2]).keys == [old, new])
    for party in [first, second, stray] { await party.kill() }
  }

  @Test(
    "a key install reaches a running member that is listed as dead, and a killed member does not block it")
  func listedDead() async throws {
    let old = GossipKey.generate()
    let new = GossipKey.generate()
    let files = try (0..<3).map { _ in try KeyFile([old]) }
    let first = try await Party.start("a", keyFile: files[0].path)
    let second = try await Party.start("b", join: [first.gossip], keyFile: files[1].path)
    let third = try await Party.start("c", join: [first.gossip], keyFile: files[2].path)
    for party in [first, second, third] { try await party.sees("a", "b", "c") }
    await third.kill()
    await first.hold([new])
    try await first.waits("both are dead") { $0.filter { $0.state == .dead }.map(\.name) == ["b", "c"] }
    let keys = ClusterKeys(membership: first.membership)
    // Restores the key and installs it in one step, so that b gets the request while it is still listed as dead.
    let report = try await first.loop.spawn {
      first.membership.transport.envelope.keyring = Keyring(keys: [new, old])
      return try await keys.apply(.install(new), isForced: false)
    }.value
    #expect(report.members.map(\.keys?.count) == [2, 2, nil] && report.isSuccessful)
    #expect(try Keyring(reading: files[1]).keys == [old, new])
    try await second.sees("a", "b")
    for party in [first, second] { await party.kill() }
  }

  @Test("a member whose key file lists the cluster's key as a secondary key joins, makes it primary, and logs it")
  func secondKey() async throws {
    let old = GossipKey.generate()
    let new = GossipKey.generate()
    let unused = GossipKey.generate()
    let now = try KeyFile([new])
    let first = try await Party.start("a", keyFile: now.path)
    let file = try KeyFile([unused, old, new])
    let late = try await Party.start("b", join: [first.gossip], keyFile: file.path)
    for party in [first, late] { try await party.sees("a", "b") }
    #expect(late.lines.text.contains("gossip_key_adopted") && late.lines.text.contains(new.fingerprint.text))
    #expect(await late.on { $0.transport.envelope.keyring?.keys } == [new, unused, old])
    // The key file belongs to the operator and is not rewritten.
    #expect(try Keyring(reading: file).keys == [unused, old, new])
    for key in [old, new, unused] { #expect(!late.lines.text.contains(key.base64)) }
    for party in [first, late] { await party.kill() }
  }

  @Test("a join that fails on a key or label mismatch logs the remedy for that cause")
  func wayOut() async throws {
    let file = try KeyFile([.generate()])
    let other = try KeyFile([.generate()])
    let keyed = try await Party.start("keyed", keyFile: file.path)
    let plain = try await Party.start("plain")
    var labelled = Party.options("labelled")
    labelled.gossipLabel = "blue"
    let blue = try await Party.start(labelled)
    for (target, key, words) in [
      (keyed, other.path, "holds the cluster's key"), (keyed, nil, "give this member the cluster's --gossip-key-file"),
      (plain, file.path, "runs without a key"), (blue, nil, "--gossip-label"),
    ] {
      let party = try await Party.start("x", join: [target.gossip], keyFile: key)
      try await party.waits("says what to do") { _ in
        party.lines.text.split(separator: "\n").contains { $0.contains("join_unreachable") && $0.contains(words) }
      }
      await party.kill()
    }
    for party in [keyed, plain, blue] { await party.kill() }
    withExtendedLifetime([file, other]) {}
  }
}

extension Party {
  /// Replaces the in-memory keyring without changing the key file.
  fileprivate func hold(_ keys: [GossipKey]) async { await on { $0.transport.envelope.keyring = Keyring(keys: keys) } }
}

extension Keyring {
  fileprivate init(reading file: KeyFile) throws { self = try Keyring.reading(file: file.path) }
}
