/// A bug that a test plants in the batch simulation, to prove that an invariant checker can fail. No scenario can cause
/// these failures, because the production machines do not have these bugs.
package enum PlantedBatchFault: Sendable, Hashable, CaseIterable {
  /// Every tenth result is stored twice.
  case storesTwice
  /// Non-repeatable tasks are sent before the journal has durably recorded the intent to send them.
  case sendsAtOnce
  /// Results are shown before they are durable.
  case showsAtOnce
  /// A starting coordinator assumes that the logs it reads are durable, and does not sync them.
  case trustsTheCache
  /// The last task of each batch does not reach the scheduler.
  case losesTask
  /// The scheduler is not notified when a shard's request fails.
  case dropsRequestFailures
  /// The scheduler is woken repeatedly for no reason.
  case wakesSpuriously
  /// The scheduler does not receive the tasks' rate and concurrency limits. The nodes must still enforce them.
  case ignoresLimits
  /// Nodes prefer the first coordinator, report double capacity to it, and hide the other coordinators from it.
  case favorsFirstCoordinator
  /// The death of a node's process is reported to the dispatch machine as an ordinary request failure.
  case forgivesDeaths
  /// The coordinator assumes that a node's process has ended as soon as gossip declares the node dead.
  case trustsGossip
  /// The coordinator immediately applies gossip that a node is suspect or dead, without asking the node to refute it.
  case obeysAccusations
  /// A node discards a shard's results at the end of the grace period (how long it keeps running tasks without a
  /// connected coordinator), instead of retaining them.
  case forgetsResults
  /// A node stops all tasks at the end of the grace period, although it knows that their coordinator's process is gone.
  case neverExtends
  /// A node gives its tasks an extension although their coordinator is only silent.
  case extendsInSilence
  /// A node does not include in its 404 response the proof that it never accepted a shard.
  case provesNothing
  /// A restarted node reuses the ID of the previous process's shard history (the record of the shards it accepted),
  /// although the new history is empty.
  case reusesHistoryID
  /// A draining node reports that tasks it never started may have had side effects.
  case drainsInDoubt
  /// The scheduler does not receive the node tags that tasks require.
  case ignoresConstraints
  /// The scheduler is not notified when a batch is paused.
  case ignoresPauses
  /// Nodes identify a coordinator by its current name, which may change at a restart.
  case identifiesByName
  /// A starting coordinator does not recover which items running batches took from pools (named lists of task inputs).
  case forgetsTakes
  /// The journal does not record which shard reported a failed attempt, so the attempt can count twice after a restart.
  case countsAttemptTwice
  /// Tasks that are added to a running batch do not reach the scheduler.
  case losesAddition
  /// The scheduler never learns that the additions of a commit have ended.
  case neverEndsGroup
  /// Some results arrive without the child tasks that they add.
  case losesChildren
  /// Results list each of their child tasks twice.
  case addsTwice
  /// The `Retry-After` pauses that hosts have requested are not stored when a batch ends.
  case forgetsRetryAfter
  /// A node starts tasks during a `Retry-After` pause that it has received.
  case ignoresRetryAfter
  /// Only a task's first request passes through the gate (the node's rate limiter).
  case ignoresRedirects
  /// A request that the gate has admitted is sent without a second check, however long it was delayed.
  case startsUnchecked
  /// A node that gets the lease on a rate limit is not informed how much of the limit earlier holders have used.
  case forgetsHandovers
  /// A restarted coordinator grants leases as soon as one node has reported those that it holds.
  case adoptsOneNode
  /// The scheduler reroutes individual hosts away from a node that cannot connect, but never takes the node out of
  /// service.
  case neverEjects
  /// The scheduler reroutes individual hosts away from a node whose requests hang, but never suspends the node.
  case neverSuspends
  /// A hung request ends with an internal error instead of a timeout, so the scheduler does not reroute its host.
  case hidesHangs
  /// A node does not report which download store has failed, so the batch pauses instead of using other nodes.
  case namesNoStore
}
