import Clockwork
import Flags
import HTTP
import Loop
import Swim
import Testing

@testable import Gossip

@Suite("Membership", .timeLimit(.minutes(2))) struct MembershipTests {
  @Test("four members with one seed each discover each other and each other's metadata")
  func join() async throws {
    let first = try await Party.start("a", role: .coordinator)
    let second = try await Party.start("b", join: [first.gossip], tags: ["zone": "x"])
    let third = try await Party.start("c", join: [first.gossip])
    let fourth = try await Party.start("d", join: [second.gossip])
    for party in [first, second, third, fourth] { try await party.sees("a", "b", "c", "d") }
    let seen = await fourth.members()
    #expect(seen.map(\.meta.roleName) == ["coordinator", "node", "node", "node"])
    #expect(seen[1].meta.tags == ["zone": "x"] && seen[1].meta.http?.port == 55568)
    #expect(seen[3].isSelf && !seen[0].isSelf && seen[0].gossip == first.membership.boundAddress)
    for party in [first, second, third, fourth] { await party.kill() }
  }

  @Test("a member that leaves is marked as left, and a killed member is detected as dead")
  func leaveAndDeath() async throws {
    let first = try await Party.start("a")
    let second = try await Party.start("b", join: [first.gossip])
    let third = try await Party.start("c", join: [first.gossip])
    for party in [first, second, third] { try await party.sees("a", "b", "c") }
    await third.kill()
    try await first.waits("c is dead") { $0.first { $0.name == "c" }?.state == .dead }
    await second.leave()
    let death = first.lines.text.split(separator: "\n").first { $0.contains("member_died") } ?? ""
    #expect(death.contains("name=c") && (death.contains(" by=a ") || death.contains(" by=b ")), "\(death)")
    let dead = await first.members().first { $0.name == "c" }
    #expect(dead?.roundTrip == nil && dead?.suspectedBy.isEmpty == false)
    // The left state proves that the leave message arrived. Failure detection would have marked b as dead.
    try await first.waits("b has left", within: .seconds(10)) { $0.first { $0.name == "b" }?.state == .left }
    await first.kill()
  }

  @Test("changes to a member's draining and slow flags reach its peer")
  func meta() async throws {
    let first = try await Party.start("a")
    let second = try await Party.start("b", join: [first.gossip])
    try await first.sees("a", "b")
    await second.on { $0.updateMeta { $0.isDraining = true } }
    try await first.waits("b drains") { $0.first { $0.name == "b" }?.meta.isDraining == true }
    for isSlow in [true, false] {
      await second.on { $0.updateMeta { $0.isSlow = isSlow } }
      try await first.waits("b is slow: \(isSlow)") { $0.first { $0.name == "b" }?.meta.isSlow == isSlow }
    }
    #expect(await first.members().map(\.state) == [.alive, .alive], "slow is not suspect")
    await first.kill()
    await second.kill()
  }

  @Test("a name conflict discovered after startup is logged and reported by the member that started later")
  func nameTakenLater() async throws {
    // Starts and kills a member to find a free port.
    let probe = try await Party.start("probe")
    let gossip = probe.gossip
    await probe.kill()
    // The seed is not running yet, so the member starts without detecting a conflict.
    let twin = try await Party.start("a", join: [gossip])
    #expect(await twin.on { $0.nameConflict } == nil)
    var options = MembershipOptions()
    options.name = "a"
    options.profile = .local
    let holder = try await Party.start(options, at: gossip)
    // The member at the seed address started later, so it is the one that loses the name.
    let membership = holder.membership
    try await holder.waits("says that its name is taken") { _ in
      membership.nameConflict?.contains("'a' is taken by a live member at \(twin.gossip)") == true
    }
    #expect(holder.lines.text.contains("name_taken") && holder.lines.text.contains("--name"))
    #expect(await holder.on { $0.hasLostName && $0.nameLostText.contains("--name") })
    #expect(await twin.on { $0.nameConflict } == nil)
    await twin.kill()
    await holder.kill()
  }

  @Test("a member whose name is taken by a live member fails to start, and the error gives that member's address")
  func nameTaken() async throws {
    let first = try await Party.start("a")
    do {
      let twin = try await Party.start("a", join: [first.gossip])
      Issue.record("the twin started")
      await twin.kill()
    } catch let error as StartError {
      #expect(error.text.contains("'a' is taken by a live member at \(first.gossip)"))
    }
    try await first.sees("a")
    await first.kill()
  }

  @Test("a member with an unreachable seed starts, logs it, and joins once the seed is up")
  func unreachableJoin() async throws {
    let reserved = try await Party.start("reserved")
    let address = reserved.gossip
    await reserved.kill()
    let early = try await Party.start("early", join: [address])
    #expect(early.lines.text.contains("join_unreachable"))
    #expect(early.lines.text.contains("\(address)"))
    var options = MembershipOptions()
    options.name = "late"
    options.profile = .local
    let late = try await Party.start(options, at: address)
    try await early.sees("early", "late")
    await early.kill()
    await late.kill()
  }

  @Test("a member can join through a seed given as a host name")
  func joinName() async throws {
    let first = try await Party.start("a")
    let second = try await Party.start("b", join: [Authority(host: "localhost", port: first.gossip.port)])
    try await second.sees("a", "b")
    await first.kill()
    await second.kill()
  }

  @Test("members form a cluster over IPv6")
  func version6() async throws {
    var options = MembershipOptions()
    options.name = "a"
    let address = Authority(host: "::1", port: 0)
    options.profile = .local
    let first: Party
    do {
      first = try await Party.start(options, at: address)
    } catch let error as StartError where error.text.contains("--gossip needs an address of this machine") {
      // This machine does not support IPv6.
      return
    }
    options.name = "b"
    options.join = [first.gossip]
    let second = try await Party.start(options, at: address)
    try await second.sees("a", "b")
    #expect(await second.members().map(\.gossip.ip) == ["::1", "::1"])
    await first.kill()
    await second.kill()
  }

  @Test("members that start concurrently converge to one cluster", arguments: ["everybody", "the next one"])
  func together(_ joined: String) async throws {
    let names = ["a", "b", "c", "d"]
    var addresses: [Authority] = []
    for name in names {
      let reserved = try await Party.start(name)
      addresses.append(reserved.gossip)
      await reserved.kill()
    }
    // The members form the pairs a-b and c-d. The only link between the pairs is a's seed c, which may not be up yet.
    let next = [[1, 2], [0], [3], [2]]
    let parties = try await withThrowingTaskGroup { [addresses] group in
      for place in names.indices {
        group.addTask {
          var options = MembershipOptions()
          options.name = names[place]
          options.profile = .local
          options.join = joined == "everybody" ? addresses : next[place].map { addresses[$0] }
          return try await Party.start(options, at: addresses[place])
        }
      }
      return try await group.reduce(into: [Party]()) { $0.append($1) }
    }
    for party in parties { try await party.sees("a", "b", "c", "d") }
    for party in parties { await party.kill() }
  }

  @Test("a member that restarts at the same address before it is declared dead rejoins, and the restart is logged")
  func quickRestart() async throws {
    let first = try await Party.start("a")
    let second = try await Party.start("b", join: [first.gossip])
    let third = try await Party.start("c", join: [first.gossip])
    for party in [first, second, third] { try await party.sees("a", "b", "c") }
    let gossip = first.gossip
    await first.kill()
    var options = MembershipOptions()
    options.name = "a"
    options.profile = .local
    let since = await second.members().first { $0.name == "a" }?.since
    let again = try await Party.start(options, at: gossip)
    for party in [again, second, third] { try await party.sees("a", "b", "c") }
    // The member was never declared dead, but its peers still detect the restart.
    try await second.waits("its new life is seen") { _ in second.lines.text.contains("member_restarted name=a") }
    let renewed = await second.members().first { $0.name == "a" }?.since
    #expect(renewed.map(\.milliseconds) ?? 0 > since.map(\.milliseconds) ?? .max)
    for party in [again, second, third] { await party.kill() }
  }

  @Test("a port in use is a startup error that gives the address, the cause and the remedy")
  func portInUse() async throws {
    let first = try await Party.start("a")
    do {
      _ = try await Party.start(MembershipOptions(), at: first.gossip)
      Issue.record("the second one started")
    } catch let error as StartError {
      let text = error.text.lowercased()
      #expect(text.contains("cannot listen on \(first.gossip): address already in use"))
      #expect(text.contains("ss -ltnp") && text.contains("--gossip 127.0.0.1:0"))
    }
    await first.kill()
  }

  @Test("the default name ends with the gossip port, and a wildcard bind address is not advertised")
  func defaults() async throws {
    var options = MembershipOptions()
    let wildcard = Authority(host: "0.0.0.0", port: 0)
    let party = try await Party.start(options, at: wildcard)
    let membership = party.membership
    #expect(membership.name.hasSuffix("-\(membership.boundAddress.port)"))
    #expect(membership.boundAddress.isUnspecified && !membership.address.isUnspecified)
    // The advertised HTTP address is a loopback address, which is logged unless the gossip address is one too.
    #expect(party.lines.text.contains("http_not_reachable") == !membership.address.isLoopback)
    await party.kill()
    options.advertise = "127.0.0.1"
    let advertising = try await Party.start(options, at: wildcard)
    #expect(advertising.membership.address.ip == "127.0.0.1")
    await advertising.kill()
  }
}
