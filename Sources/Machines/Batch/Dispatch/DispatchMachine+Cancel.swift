import Clockwork
import Messages

/// Cancellations on their way to the nodes.
extension DispatchMachine {
  struct Cancellation: Sendable {
    let shard: ShardID
    /// Nil for all of the shard.
    var indexes: [Int]?
    /// Whether only what has not begun is taken back, to begin elsewhere.
    var handsBack = false
    var tries = 0
  }

  mutating func cancelBatch(_ id: UUIDv7, into effects: inout [Effect]) {
    guard takeover.cancel(id) else { return tell(.cancel(id)) }
    // While no node has been heard of there is none to wait for.
    if expectedNodes == nil { giveOut(id, into: &effects) }
  }

  mutating func cancelShard(_ id: ShardID, into effects: inout [Effect]) {
    switch ways[id]?.phase {
    case .reading, .intending:
      give(up: id, .recalled, "it is no longer needed", into: &effects)
    case .posting, .attaching, .waiting: askToCancel(Cancellation(shard: id), into: &effects)
    case .unseen: ways[id]?.isUnwanted = true
    case nil: break
    }
  }

  /// Tasks of a shard that have their result from elsewhere, or whose deadline has come. If the node cannot be asked
  /// they run to their end.
  mutating func begin(_ cancellation: Cancellation, into effects: inout [Effect]) {
    guard let way = ways[cancellation.shard] else { return }
    guard way.isUnsent, let indexes = cancellation.indexes, !cancellation.handsBack else {
      return askToCancel(cancellation, into: &effects)
    }
    ways[cancellation.shard]?.leftOut.formUnion(indexes.map { UInt32(clamping: $0) })
  }

  private mutating func askToCancel(_ cancellation: Cancellation, into effects: inout [Effect]) {
    lastCancellation += 1
    cancellations[lastCancellation] = cancellation
    ask(lastCancellation, into: &effects)
  }

  mutating func ask(_ number: Int, into effects: inout [Effect]) {
    guard let cancellation = cancellations[number], let way = ways[cancellation.shard], let wireID = way.wireID else {
      cancellations[number] = nil
      return
    }
    let indexes = cancellation.indexes.map { Array($0.prefix(DispatchLimits.indicesCancelled)) }
    let wish = ShardCancellation(indexes: indexes, keepsResults: true, returnsUnstarted: cancellation.handsBack)
    effects.append(.cancel(number, way.shard, wireID: wireID, wish))
  }

  /// A node that does not know the shard may not have read it yet, and one that cannot be reached may be in a moment:
  /// it is asked again, for single tasks as long as their shard lasts. For a whole shard the exchange is broken off in
  /// the end: the node cancels by itself what nobody takes up again.
  mutating func cancelAnswered(_ number: Int, _ isTaken: Bool, at now: Instant, into effects: inout [Effect]) {
    guard var cancellation = cancellations.removeValue(forKey: number), let way = ways[cancellation.shard] else {
      return
    }
    // Giving up would end non-repeatable tasks as unknown. They get enough tries for an outage to be noticed, and then
    // its grace period.
    let isAwaited = way.shard.entries.contains { !$0.isRepeatable }
    if isTaken {
      // The attempts then end on the exchange.
      cancellation.indexes = cancellation.indexes.map { Array($0.dropFirst(DispatchLimits.indicesCancelled)) }
      if cancellation.indexes?.isEmpty == false { askToCancel(cancellation, into: &effects) }
    } else if cancellation.tries < DispatchLimits.cancelRetries * (isAwaited ? 2 : 1) || cancellation.indexes != nil {
      // A node that has not come back yet is waited for by itself.
      if !way.isUnseen { cancellation.tries = isAwaited && way.outage.deadline != nil ? 0 : cancellation.tries + 1 }
      cancellations[number] = cancellation
      timers.add(now + DispatchLimits.cancelRetry, .cancel(number))
    } else {
      effects.append(.breakOff(cancellation.shard))
      end(cancellation.shard, .broken, "the cancellation could not be delivered", into: &effects)
    }
  }
}
