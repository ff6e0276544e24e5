import Clockwork
import Messages

/// Cancels batches, shards and single tasks, and retries cancellation requests until the node accepts them. `transfers`
/// holds the state of each shard in flight. `takeover` holds batches that were restored from the journal until the
/// nodes have listed the shards that they still run.
extension DispatchMachine {
  /// A pending cancellation request to a node.
  struct Cancellation: Sendable {
    let shard: ShardID
    /// The tasks to cancel, or nil for the whole shard.
    var indexes: [Int]?
    /// Whether the node should only return the tasks that it has not started, so that they can run elsewhere.
    var returnsUnstarted = false
    /// The number of failed requests that count toward the retry limit.
    var tries = 0
  }

  mutating func cancelBatch(_ id: UUIDv7, into effects: inout [Effect]) {
    // A batch that `takeover` still holds is only marked as canceled there.
    guard takeover.cancel(id) else { return notifyScheduler(.cancel(id)) }
    // While no node is known, there is no shard listing to wait for, so pass the batch to the scheduler at once.
    if expectedNodes == nil { releaseBatches(id, into: &effects) }
  }

  /// Cancels a whole shard. If its node has not been seen since the coordinator restarted (`unseen`), the cancellation
  /// is sent once the node appears.
  mutating func cancelShard(_ id: ShardID, into effects: inout [Effect]) {
    switch transfers[id]?.phase {
    case .reading, .recordingIntent:
      abort(shard: id, .recalled, "it is no longer needed", into: &effects)
    case .posting, .attaching, .waiting: startCancellation(Cancellation(shard: id), into: &effects)
    case .unseen: transfers[id]?.isCancelled = true
    case nil: break
    }
  }

  /// Cancels tasks that already have a result from another node, or whose deadline has passed. Tasks that have not been
  /// sent yet are omitted from the shard. If the node cannot be reached, the tasks run to completion.
  mutating func cancelTasks(_ cancellation: Cancellation, into effects: inout [Effect]) {
    guard let transfer = transfers[cancellation.shard] else { return }
    guard transfer.isUnsent, let indexes = cancellation.indexes, !cancellation.returnsUnstarted else {
      return startCancellation(cancellation, into: &effects)
    }
    transfers[cancellation.shard]?.omittedTasks.formUnion(indexes.map { UInt32(clamping: $0) })
  }

  private mutating func startCancellation(_ cancellation: Cancellation, into effects: inout [Effect]) {
    lastCancellation += 1
    cancellations[lastCancellation] = cancellation
    sendCancellation(lastCancellation, into: &effects)
  }

  /// Sends or resends the cancellation with this number, or drops it if its shard has ended.
  mutating func sendCancellation(_ number: Int, into effects: inout [Effect]) {
    guard let cancellation = cancellations[number], let transfer = transfers[cancellation.shard],
      let wireID = transfer.wireID
    else {
      cancellations[number] = nil
      return
    }
    let indexes = cancellation.indexes.map { Array($0.prefix(DispatchLimits.maxIndexesPerCancellation)) }
    let request = ShardCancellation(
      indexes: indexes, keepsResults: true, returnsUnstarted: cancellation.returnsUnstarted)
    effects.append(.cancel(number, transfer.shard, wireID: wireID, request))
  }

  /// Handles the outcome of a cancellation request. A failed request is retried, because the node may not have read the
  /// shard yet, or may be reachable again soon.
  ///
  /// A cancellation of single tasks is retried for as long as the shard lasts. For a whole shard, the shard's request
  /// is eventually aborted instead, because a node cancels a shard on its own if no coordinator re-attaches to it.
  mutating func handleCancelResponse(_ number: Int, _ isAccepted: Bool, at now: Instant, into effects: inout [Effect]) {
    guard var cancellation = cancellations.removeValue(forKey: number), let transfer = transfers[cancellation.shard]
    else {
      return
    }
    // Giving up would end non-repeatable tasks (those that must not run twice) as `unknown`. So their shard gets twice
    // as many retries, which leaves time to detect that the node is unreachable. The shard then waits for the node
    // until the grace period (`--grace`) ends.
    let hasUnrepeatableTasks = transfer.shard.entries.contains { !$0.isRepeatable }
    if isAccepted {
      // The canceled attempts' results arrive on the shard's response stream. Send the remaining indexes, if any.
      cancellation.indexes = cancellation.indexes.map { Array($0.dropFirst(DispatchLimits.maxIndexesPerCancellation)) }
      if cancellation.indexes?.isEmpty == false { startCancellation(cancellation, into: &effects) }
    } else if cancellation.tries < DispatchLimits.maxCancelRetries * (hasUnrepeatableTasks ? 2 : 1)
      || cancellation.indexes != nil
    {
      // Tries are not counted while the node has not been seen since the coordinator restarted, because that wait has
      // its own timeout. While the node is unreachable (`outage.deadline` is set), the count for non-repeatable tasks
      // stays at 0, so that the grace period decides when to give up.
      if !transfer.isUnseen {
        cancellation.tries = hasUnrepeatableTasks && transfer.outage.deadline != nil ? 0 : cancellation.tries + 1
      }
      cancellations[number] = cancellation
      timers.add(now + DispatchLimits.cancelRetryDelay, .cancel(number))
    } else {
      effects.append(.abortRequest(cancellation.shard))
      end(cancellation.shard, .broken, "the cancellation could not be delivered", into: &effects)
    }
  }
}
