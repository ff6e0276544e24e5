import Clockwork

extension Swim {
  /// Queues a broadcast about the member `name` and schedules a gossip round. The gossip timer does not run while the
  /// queue is empty.
  mutating func spread(_ message: Message, about name: String) {
    queue.put(message, about: name)
    guard !gossipIsScheduled, phase != .idle, phase != .left else { return }
    gossipIsScheduled = true
    // Wait briefly even if the last round was long ago, so that all broadcasts from one input go out together.
    let due = max(lastGossip + configuration.gossipInterval, time + configuration.gossipInterval / 10)
    timers.set(.gossip, at: due)
  }

  /// Runs one gossip round: sends queued broadcasts to up to `gossipNodes` random members.
  mutating func gossipTick() {
    gossipIsScheduled = false
    guard phase != .left, !queue.isEmpty else { return }
    lastGossip = time
    let longest = configuration.gossipToTheDead
    let targets = table.pick(configuration.gossipNodes, using: &generator) { [now] in
      switch $0.state {
      case .alive, .suspect: true
      // A recently dead member may be alive, and can refute only if it receives the dead message.
      case .dead: now - $0.since <= longest
      case .left: false
      }
    }
    // With no targets, gossip pauses until the next broadcast is queued, which happens when a member joins.
    guard !targets.isEmpty else { return }
    for target in targets {
      let packets = takeNews()
      guard !packets.isEmpty else { break }
      for messages in packets { emit(.send(messages, to: target.address)) }
    }
    guard !queue.isEmpty else { return }
    gossipIsScheduled = true
    set(.gossip, after: configuration.gossipInterval)
  }

  /// Dequeues the broadcasts for one gossip target, grouped by datagram.
  ///
  /// If the backlog exceeds one uncompressed datagram, up to twice as much is dequeued and sent compressed. Alive
  /// messages are similar and compress well, so a cluster whose members all start at once converges sooner. A batch
  /// that does not fit even when compressed is split into several datagrams.
  private mutating func takeNews() -> [[Message]] {
    let room = configuration.payloadBytes - Packet.compoundBytes
    guard queue.byteCount > room else {
      let messages = queue.take(room: room, parts: Limits.compoundParts, limit: transmitLimit)
      return messages.isEmpty ? [] : [messages]
    }
    let news = queue.take(room: 2 * room, parts: Limits.compoundParts, limit: transmitLimit)
    guard !news.isEmpty, Packet.encode(news, within: configuration.payloadBytes).count > configuration.payloadBytes
    else { return news.isEmpty ? [] : [news] }
    var (packets, left) = ([[Message]](), 0)
    for message in news {
      let size = message.encoded.count + Packet.partBytes
      if size > left {
        packets.append([])
        left = room
      }
      packets[packets.count - 1].append(message)
      left -= size
    }
    return packets
  }

  /// Sends `message` immediately, piggybacking as many queued broadcasts as fit in the packet.
  mutating func send(_ message: Message, to address: Address) {
    guard !queue.isEmpty else { return emit(.send([message], to: address)) }
    let own = message.encoded.count + Packet.partBytes
    let room = configuration.payloadBytes - Packet.compoundBytes - own
    let news = queue.take(room: room, parts: Limits.compoundParts - 1, limit: transmitLimit)
    emit(.send([message] + news, to: address))
  }

  /// The number of times that each broadcast is sent: memberlist's formula, but at least `enough` or the number of
  /// other members, whichever is smaller.
  ///
  /// If every member forwards a broadcast to f random members, a fraction of about e^-f never receives it. With the
  /// local preset's f = 2 in a cluster of five, that happens every few broadcasts, and only a push/pull many seconds
  /// later repairs it.
  package var transmitLimit: Int {
    let enough = 8
    let formula = configuration.retransmitMultiplier * Logarithm.decimalDigitsUp(knownCount + 1)
    return max(formula, min(enough, table.count))
  }

  /// Returns whether `message` is small enough to be gossiped as part of a compound packet.
  func fitsAPacket(_ message: Message) -> Bool {
    message.encoded.count + Packet.compoundBytes + Packet.partBytes <= configuration.payloadBytes
  }
}
