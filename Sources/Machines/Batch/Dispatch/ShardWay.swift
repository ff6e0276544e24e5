import Clockwork

/// A shard on its way to its node, and its results on their way back: on the request that carried it, or, where that
/// broke, on those that take it up again.
struct ShardWay: Sendable {
  enum Phase: Sendable {
    /// Its tasks are being read from the journal.
    case reading
    /// That they are sent is on its way to the disk.
    case intending
    /// The request that carries it is under way.
    case posting
    /// A request that takes it up again is under way.
    case attaching
    /// For the moment to take it up again.
    case waiting(until: Instant)
    /// An earlier coordinator sent it to a node that has not been seen yet.
    case unseen
  }

  /// With the entries that are on their way.
  var shard: Shard
  /// The name under which its node knows it; nil while it is being read.
  var wireID: UUIDv7?
  var phase: Phase
  /// When it was sent; nil for one that its node had before, and once the node has said that it took it.
  var sentAt: Instant?
  /// Results that were heard, by the node's count.
  private(set) var heard = 0
  /// No shard of this name has more of them there: each is of a task of its own. What an earlier coordinator sent may
  /// have more than entries, which are those whose results are wanted still.
  let resultsAtMost: Int
  var outage = Outage()
  /// Tasks that stay behind when it goes out: nobody wants them any more.
  var leftOut: Set<UInt32> = []
  /// Its batch was cancelled before its node was seen.
  var isUnwanted = false

  /// One that its node does not have yet.
  init(_ shard: Shard) { (self.shard, phase, resultsAtMost) = (shard, .reading, shard.entries.count) }

  /// One that its node may have from before.
  init(_ shard: Shard, wireID: UUIDv7, resultsAtMost: Int) {
    (self.shard, self.wireID, phase, self.resultsAtMost) = (shard, wireID, .unseen, resultsAtMost)
  }

  /// A node that tells what it told before changes nothing.
  mutating func hear(_ results: Int) {
    heard = min(heard + results, resultsAtMost)
    outage.isOver()
  }

  /// The node begins behind so many results. False for a number that cannot be: it would be asked for again and again.
  mutating func skip(to number: Int) -> Bool {
    guard (heard...resultsAtMost).contains(number) else { return false }
    heard = number
    return true
  }

  /// Whether its node may have got it.
  var isOut: Bool {
    switch phase {
    case .posting, .attaching, .waiting: true
    case .reading, .intending, .unseen: false
    }
  }

  /// Whether a request for it is under way.
  var isOpen: Bool {
    switch phase {
    case .posting, .attaching: true
    case .reading, .intending, .waiting, .unseen: false
    }
  }

  /// Whether its node has not been seen yet.
  var isUnseen: Bool { if case .unseen = phase { true } else { false } }

  /// Whether nothing of it can have come to its node.
  var isUnsent: Bool {
    switch phase {
    case .reading, .intending: true
    case .posting, .attaching, .waiting, .unseen: false
    }
  }
}
