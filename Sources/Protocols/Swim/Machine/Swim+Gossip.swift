import Clockwork

extension Swim {
  /// Queues a broadcast (an alive, suspect or dead message to spread through the cluster) about the member `name`, and
  /// schedules a gossip round unless one is already scheduled. Rounds stop when the queue is empty, so this is what
  /// restarts them.
  mutating func broadcast(_ message: Message, about name: String) {
    broadcastQueue.enqueue(message, about: name)
    guard !gossipIsScheduled, phase != .idle, phase != .left else { return }
    gossipIsScheduled = true
    // Wait briefly even if the last round was long ago, so that all broadcasts from one `Input` go out together.
    // `activeTime` is the current time on the timers' clock.
    let due = max(lastGossip + configuration.gossipInterval, activeTime + configuration.gossipInterval / 10)
    timers.schedule(.gossip, at: due)
  }

  /// Runs one gossip round: sends queued broadcasts to up to `gossipNodes` random members.
  mutating func gossipTick() {
    gossipIsScheduled = false
    guard phase != .left, !broadcastQueue.isEmpty else { return }
    lastGossip = activeTime
    let maxDeadTime = configuration.gossipToTheDeadTime
    let targets = table.randomMembers(configuration.gossipNodes, using: &generator) { [now] in
      switch $0.state {
      case .alive, .suspect: true
      // A recently dead member may be alive, and can refute (announce that) only if it receives the dead message.
      case .dead: now - $0.since <= maxDeadTime
      case .left: false
      }
    }
    // With no targets, no further round is scheduled. When a member joins, the broadcast about it restarts the rounds.
    guard !targets.isEmpty else { return }
    for target in targets {
      let packets = dequeueBroadcasts()
      guard !packets.isEmpty else { break }
      for messages in packets { emit(.send(messages, to: target.address)) }
    }
    guard !broadcastQueue.isEmpty else { return }
    gossipIsScheduled = true
    schedule(.gossip, after: configuration.gossipInterval)
  }

  /// Dequeues the broadcasts for one gossip target, grouped by datagram. A datagram bundles its messages as the parts
  /// of a compound message.
  ///
  /// If the queued broadcasts exceed one uncompressed datagram, up to two datagrams' worth is dequeued, to be
  /// compressed into one. The queue grows that long when many members start at once; their alive messages are similar
  /// and compress well, so the cluster converges sooner. A batch that does not fit even when compressed is split into
  /// several datagrams.
  private mutating func dequeueBroadcasts() -> [[Message]] {
    let capacity = configuration.payloadBytes - Packet.compoundHeaderBytes
    guard broadcastQueue.byteCount > capacity else {
      let messages = broadcastQueue.dequeue(
        capacity: capacity, maxMessages: Limits.maxCompoundParts, transmitLimit: transmitLimit)
      return messages.isEmpty ? [] : [messages]
    }
    let broadcasts = broadcastQueue.dequeue(
      capacity: 2 * capacity, maxMessages: Limits.maxCompoundParts, transmitLimit: transmitLimit)
    guard !broadcasts.isEmpty,
      Packet.encode(broadcasts, within: configuration.payloadBytes).count > configuration.payloadBytes
    else { return broadcasts.isEmpty ? [] : [broadcasts] }
    var packets = [[Message]]()
    var remaining = 0
    for message in broadcasts {
      let size = message.encoded.count + Packet.partLengthBytes
      if size > remaining {
        packets.append([])
        remaining = capacity
      }
      packets[packets.count - 1].append(message)
      remaining -= size
    }
    return packets
  }

  /// Sends `message` immediately, piggybacking as many queued broadcasts as fit in the packet.
  mutating func send(_ message: Message, to address: Address) {
    guard !broadcastQueue.isEmpty else { return emit(.send([message], to: address)) }
    let messageBytes = message.encoded.count + Packet.partLengthBytes
    let capacity = configuration.payloadBytes - Packet.compoundHeaderBytes - messageBytes
    let broadcasts = broadcastQueue.dequeue(
      capacity: capacity, maxMessages: Limits.maxCompoundParts - 1, transmitLimit: transmitLimit)
    emit(.send([message] + broadcasts, to: address))
  }

  /// The number of times that each broadcast is sent. It is given by memberlist's formula, but is at least 8. With
  /// fewer than 8 other members, the lower bound is the number of those members instead.
  ///
  /// memberlist's formula alone is too low for small clusters. If every member forwards a broadcast to f random
  /// members, a fraction of about e^-f of the members never receives it. With `Configuration.local` and five members,
  /// the formula gives f = 2. Every few broadcasts, some member would then miss one, and would catch up only with a
  /// push/pull (an exchange of member lists over TCP) many seconds later.
  package var transmitLimit: Int {
    let minTransmits = 8
    let memberlistLimit = configuration.retransmitMultiplier * Logarithm.ceilLog10(clusterSize + 1)
    return max(memberlistLimit, min(minTransmits, table.count))
  }

  /// Returns whether `message` fits in a datagram together with the framing of a compound message (see `Packet`). A
  /// larger message cannot be gossiped.
  func fitsInPacket(_ message: Message) -> Bool {
    message.encoded.count + Packet.compoundHeaderBytes + Packet.partLengthBytes <= configuration.payloadBytes
  }
}
