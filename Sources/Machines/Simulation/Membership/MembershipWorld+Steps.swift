import Clockwork
import Swim

/// Performs the steps of a scenario: faults, injected gossip messages, and assertions. See `Scenario.language` for
/// their syntax.
extension MembershipWorld {
  mutating func perform(_ action: Scenario.Action, _ text: String) {
    if action.disturbs { disturbances += 1 }
    switch action {
    case .crash(let member): crash(number(member))
    case .crashHalf:
      let running = nodes.indices.filter { nodes[$0].condition == .running }
      let half = running.shuffled(using: &generator).prefix(running.count / 2)
      for index in half { crash(index, withOthers: half.count > 1) }
    case .restart(let member, let elsewhere): restart(number(member), elsewhere: elsewhere)
    case .restartAllDown: for index in nodes.indices { restart(index) }
    case .leave(let member): leave(number(member))
    case .pause(let member): pause(number(member))
    case .resume(let member): resume(number(member))
    case .pausing(let pausing): startRepeatedPauses(pausing)
    case .meta(let member, let text): setMeta(number(member), Array(text.utf8))
    case .loss(let share): network.loss = share
    case .duplicates(let share): network.duplicates = share
    case .reorder(let share): network.reordered = share
    case .latency(let range): network.latency = range
    case .drift(let maxDrift): drift(maxDrift)
    case .cut(let from, let to): cut(number(from), number(to))
    case .restoreLink(let from, let to): restoreLink(number(from), number(to))
    case .mute(let from, let to, let isMuted): mute(number(from), number(to), isMuted)
    case .partition(let side): partition(side)
    case .heal: heal()
    case .inject(let member, let rumor): inject(number(member), rumor)
    case .expect(let observer, let subject, let state): expect(observer, number(subject), state, text)
    case .measure: recorder.begin(at: now)
    case .record(let record): trace.recordingMode = record
    case .show(let member): show(number(member))
    }
  }

  /// Resolves a reference to a member number. Each new letter gets a random member that no other letter has. Member 0
  /// is assigned last, because all members join through it.
  mutating func number(_ member: Scenario.MemberReference) -> Int {
    switch member {
    case .number(let number): return number % nodes.count
    case .letter(let letter):
      if let assigned = membersByLetter[letter] { return assigned }
      let drawn = letterCandidates[membersByLetter.count % letterCandidates.count]
      membersByLetter[letter] = drawn
      return drawn
    }
  }

  /// The member name to use in an injected message. A number beyond the cluster size names a member that does not
  /// exist.
  private mutating func name(_ member: Scenario.MemberReference) -> String {
    if case .number(let number) = member { return VirtualNode.name(number) }
    return nodes[number(member)].name
  }

  /// Delivers a forged gossip message to member `number`.
  private mutating func inject(_ number: Int, _ rumor: Scenario.Rumor) {
    guard nodes[number].condition == .running else { return }
    let message: Message
    switch rumor {
    case .alive(let subject, let incarnation, let elsewhere):
      let name = name(subject)
      let addressNumber = VirtualNode.number(of: name)! + (elsewhere ? VirtualNode.unusedAddressOffset : 0)
      message = .alive(
        Alive(
          incarnation: incarnation, node: name, address: VirtualNode.address(addressNumber), meta: [],
          versions: .memberlistDefault))
    case .suspect(let subject, let incarnation, let from):
      message = .suspect(SuspectOrDead(incarnation: incarnation, node: name(subject), from: name(from)))
    case .dead(let subject, let incarnation, let from):
      message = .dead(SuspectOrDead(incarnation: incarnation, node: name(subject), from: name(from)))
    }
    // The sender's address belongs to no member.
    feed(.datagram([message], from: VirtualNode.address(nodes.count)), to: number)
  }

  // MARK: - Expectations

  /// Checks that `observer`, or every running member if it is nil, sees `subject` in the given state.
  private mutating func expect(
    _ observer: Scenario.MemberReference?, _ subject: Int, _ state: Scenario.ExpectedState, _ text: String
  ) {
    let observerNumber = observer.map { number($0) }
    for node in nodes
    // All running members except the subject are checked, or only the observer if there is one.
    where node.condition == .running && node.number != subject && (observerNumber ?? node.number) == node.number {
      let listed = node.machine.members(at: node.clock.reading(at: now))
      let seen = listed.first { $0.name == VirtualNode.name(subject) }
      let actual = seen.map { Scenario.ExpectedState.known($0.state) } ?? .unknown
      guard actual != state else { continue }
      let complaint = "`\(text)` at \(now.inWholeMilliseconds) ms, but \(node.name) sees \(actual)"
      checkers.failedAssertions.append(Finding(checker: "expectation", text: complaint))
    }
  }

  /// Writes the member's view of the cluster to the scenario's recorded output.
  private mutating func show(_ number: Int) {
    let node = nodes[number]
    // The first entry is the member itself.
    let members = node.machine.members(at: node.clock.reading(at: now)).dropFirst()
      .sorted { VirtualNode.number(of: $0.name)! < VirtualNode.number(of: $1.name)! }
    let views = members.map { member in
      "\(member.name) \(member.state) \(member.incarnation)"
        + (member.state == .suspect ? " by \(member.suspectedBy.joined(separator: " "))" : "")
    }
    let own = "\(node.name) \(node.machine.me.incarnation), awareness \(node.machine.localHealthMultiplier)"
    trace.appendToRecord(now, ([own] + views).joined(separator: "; "))
  }
}

extension Scenario.Action {
  /// Whether the action affects a process or the network. The other actions only send gossip, observe or measure.
  fileprivate var disturbs: Bool {
    switch self {
    case .meta, .inject, .expect, .measure, .record, .show: false
    case .crash, .crashHalf, .restart, .restartAllDown, .leave, .pause, .resume, .pausing, .loss, .duplicates, .reorder,
      .latency, .drift, .cut, .restoreLink, .mute, .partition, .heal:
      true
    }
  }
}
