/// What no scenario can bring about, since the machines do not do it: so that its checker can be seen to fail.
package enum PlantedBatchFault: Sendable, Hashable, CaseIterable {
  /// Every tenth result is stored twice.
  case storesTwice
  /// Tasks that must not repeat are sent before the intent is durable.
  case sendsAtOnce
  /// Results are shown before they are durable.
  case showsAtOnce
  /// A coordinator that starts takes what it reads for durable.
  case trustsTheCache
  /// The last task of each batch does not reach the scheduler.
  case losesTask
  /// The scheduler does not hear of exchanges that break.
  case deaf
  /// Something wakes the scheduler again and again.
  case restless
  /// The scheduler hears of no limits. Only nodes of a released version depend on that.
  case impolite
  /// Nodes prefer the first coordinator, let it send more than they run, and do not tell it of the others.
  case takesSides
  /// The machine hears of broken exchanges where a node's process is gone.
  case forgivesDeaths
  /// The coordinator takes a node that gossip declares dead for a process that has ended.
  case trustsGossip
  /// The coordinator applies gossip's accusations at once, and challenges nobody.
  case obeysAccusations
  /// A node forgets results at the end of the grace period.
  case forgetsResults
  /// A node does not prove that it never took a shard.
  case provesNothing
  /// A node's new process passes its empty history off as that of the previous one.
  case reusesHistoryID
  /// A node that drains says of what it has not begun that it may have acted.
  case drainsInDoubt
  /// The scheduler hears of no tags that tasks want.
  case ignoresWishes
  /// The machine hears of no pauses.
  case ignoresPauses
  /// Nodes know a coordinator by the name that it has at the moment.
  case goesByItsName
  /// A coordinator that starts does not read what running batches took from pools.
  case forgetsTakes
  /// The journal does not say which shard told of a failed attempt.
  case hearsTwice
  /// What comes to an open batch does not reach the machine.
  case losesAddition
  /// Some results arrive without the tasks that they add.
  case losesChildren
  /// Results name each of their children twice.
  case addsTwice
  /// The pauses that targets have asked for are not kept with a batch's end.
  case forgetsRetryAfter
  /// A node begins tasks during a `Retry-After` that it has received.
  case ignoresRetryAfter
  /// Only the first request of a task passes the gate.
  case ignoresRedirects
  /// A request that is admitted is sent without passing the gate again, however long it was delayed.
  case startsUnchecked
  /// A node that gets a lease hears nothing of what earlier holders have spent.
  case forgetsHandovers
  /// The scheduler moves single hosts from a broken node, but never ejects it.
  case ejectsNobody
  /// The scheduler moves single hosts from a node whose requests hang, but suspends no node.
  case suspendsNobody
  /// A request that hangs ends with an error that is no evidence, so its host stays.
  case hidesHangs
  /// A node does not say which store has failed, so the batch pauses.
  case namesNoStore
}
