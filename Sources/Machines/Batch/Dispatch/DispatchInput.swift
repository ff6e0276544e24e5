package import Clockwork
package import Messages

/// The inputs and effects of `DispatchMachine`, the state machine that sends shards to nodes and collects their
/// results.
///
/// A shard has a local `ShardID` and a `wireID`, by which its node knows it.
///
/// An intent is a journal record, written before sending, that lists the shard's non-repeatable tasks (those that must
/// not run twice).
///
/// A takeover is the recovery, after a restart or failover, of the batches that an earlier coordinator process started.
extension DispatchMachine {
  /// Indirect, like `Effect`, because a copy of any case would otherwise cost as much as that of the largest.
  package indirect enum Input: Sendable {
    /// A new batch is durable in the journal.
    case batchAdded(UUIDv7, TaskTable, BatchChange = BatchChange())
    /// More tasks are durable in the journal. They were added to an open batch, or are child tasks that results added.
    case tasksAdded(UUIDv7, TaskTable)
    /// Begins (true) or ends (false) the additions of one commit, whose tasks are planned together and share shards.
    case grouping(Bool)
    /// `count` more parents are settled. A parent is a task whose result adds child tasks, and it is settled once none
    /// of its children remain to be added.
    case parentsSettled(UUIDv7, count: Int)
    /// An open batch was closed to new tasks, and the closing is durable in the journal.
    case batchClosed(UUIDv7)
    /// Cancels the batch.
    case cancel(UUIDv7)
    /// Cancels some tasks of the batch. Ignored while the batch is waiting for its takeover.
    case cancelTasks(UUIDv7, TaskCancellation)
    /// Pauses (true) or resumes (false) the batch. No new tasks of a paused batch are sent.
    case pause(UUIDv7, Bool)
    /// New settings for the batch's tasks.
    case change(UUIDv7, BatchChange)
    /// A batch that an earlier coordinator started, recovered from the journal.
    case restored(RestoredBatch)
    /// Restores a pause that a target server requested from an earlier coordinator, for the tasks with this key (the
    /// name of a rate limit that tasks share, such as a host). `left` is the remaining time.
    case keyPaused(TaskKey, left: Duration)
    /// Restores the wait between two tasks of a slow rate limit, so that a restart does not exceed the limit. `left` is
    /// the remaining part of the `interval` since an earlier coordinator sent a task with this key.
    case keyPaced(TaskKey, left: Duration, interval: Duration)
    /// The coordinator has joined the cluster and can query nodes.
    case joined
    /// Passes the restored batches to the scheduler without waiting for further nodes to list their shards.
    case releaseRestoredBatches

    /// A node has appeared, or its status has changed.
    case node(NodeReport)
    /// The node has left the cluster gracefully and is finishing its running tasks.
    case nodeLeft(NodeReport)
    /// Gossip has declared the node dead, which a network partition can also cause. `Effect.nodeForgotten` follows
    /// unless the node returns within the grace period (`--grace`).
    case nodeUnreachable(String)
    /// The node's process is known to be gone, because another process has taken its name.
    case nodeGone(String)
    /// The process of a node in `nodesToProbe` is known to be gone.
    case nodeExited(String)

    /// The response to `Effect.listShards`, which lists the shards that the node retains.
    case shardsListed(by: String, inquiry: Int, [RetainedShard])
    /// The request of `Effect.listShards` failed.
    case listingFailed(String, inquiry: Int, reason: String)
    /// The result of `Effect.read`.
    case read(ShardID, ShardReadResult)
    /// The result of `Effect.readTimeout`.
    case timeoutRead(ShardID, Duration)
    /// The intent requested by `Effect.recordIntent` is durable.
    case intentRecorded(ShardID)
    /// An event on the shard's HTTP request.
    case shardEvent(ShardID, ShardEvent)
    /// The outcome of the `Effect.cancel` with this number. `isAccepted` is whether the node accepted the cancellation.
    case cancelCompleted(Int, isAccepted: Bool)

    /// Whether the coordinator is out of capacity for results. No new tasks are sent while this is true.
    case full(Bool)
    /// Whether the `Fence` is still locking earlier coordinator processes out of the nodes. No new tasks are sent while
    /// this is true.
    case held(Bool)
    /// Another coordinator has taken over the batches. All later inputs are ignored.
    case deposed
    /// The time requested by `Effect.wake` has come.
    case wake
  }

  /// Actions for the shell (the code that does the I/O) to perform, in the order in which they are emitted.
  package indirect enum Effect: Sendable {
    /// Record the final results (`TaskEnd`) of these tasks, which all belong to one batch.
    case ended([TaskEnd])
    /// An attempt failed but was not its task's last. `reportedBy` is the wire ID of the shard whose response reported
    /// the failure.
    case attemptFailed(FailedAttempt, reportedBy: UUIDv7?)
    /// Record that tasks with a rate limit key must wait, so that the pause survives a coordinator restart.
    case paused(KeyPause)
    /// Record that a node went down while running tasks, so that the loss still counts after a coordinator restart.
    case nodeLost(NodeLossReport)
    /// The batch was paused for this reason, and must stay paused after a restart.
    case stopped(UUIDv7, StopCause)
    /// Every task of the batch has its result.
    case batchEnded(UUIDv7, BatchProgress)

    /// Read the shard's tasks from the journal, then respond with `Input.read`.
    case read(Shard)
    /// Find the longest timeout of the shard's non-repeatable tasks. If it is known, respond with `Input.timeoutRead`.
    case readTimeout(Shard)
    /// Durably record the intent to send these tasks to the shard's node, then respond with `Input.intentRecorded`.
    case recordIntent(Shard, wireID: UUIDv7, [UInt32])
    /// Retract the intent for these tasks of the batch, because they certainly did not start.
    case retractIntent(UUIDv7, [UInt32])
    /// Omit these tasks, which have already been read, from the shard's request.
    case omitTasks(ShardID, [UInt32])
    /// Send the tasks that were read to the shard's node. The node returns any task that it has not started within
    /// `beginWithin`.
    case post(Shard, wireID: UUIDv7, beginWithin: Duration?)
    /// Re-attach to the shard on its node, and stream its results, skipping the first `after`.
    case attach(Shard, wireID: UUIDv7, after: Int)
    /// Abort the shard's request, and deliver no more events for it.
    case abortRequest(ShardID)
    /// Ask the node to cancel tasks of the shard, or to return them unstarted. Then respond with
    /// `Input.cancelCompleted`, passing the same number.
    case cancel(Int, Shard, wireID: UUIDv7, ShardCancellation)
    /// Once all of the shard's results are durable, notify its node that it can discard them.
    case acknowledge(Shard, wireID: UUIDv7)
    /// Ask the node to discard a shard that is no longer needed.
    case forget(wireID: UUIDv7, node: String)
    /// Ask the node which shards of this coordinator it retains, then respond with `Input.shardsListed` or
    /// `Input.listingFailed`. `inquiry` matches the response to the request.
    case listShards(String, inquiry: Int)
    /// A node that has left or is unreachable has no more shards in flight.
    case nodeForgotten(String)

    /// Log an event for operators.
    case log(LogEvent)
    /// Deliver `Input.wake` at this time.
    case wake(at: Instant)
  }

  /// Events that are logged for the cluster's operators.
  package enum LogEvent: Sendable {
    /// The shard's connection broke, and the coordinator is trying to re-attach.
    case detached(Shard, reason: String)
    /// The coordinator has re-attached to a detached shard, so its results are streaming again.
    case attached(Shard)
    case ended(Shard, ShardEnd, reason: String)
    /// The shard was not sent, because its tasks cannot be read from the journal at the moment.
    case withheld(Shard)
    /// The request to list the node's retained shards failed.
    case listingFailed(String, reason: String)
    /// The node gets no tasks, because it cannot reach hosts that its peers can reach.
    case ejected(EjectedNode)
    /// The node fails some kinds of tasks, and still gets the others.
    case impaired(ImpairedNode)
    /// The node cannot load a batch's program.
    case declined(node: String)
    /// An ejected or impaired node is back in normal use.
    case restored(node: String)
    /// The scheduler ignored an input.
    case ignored(Scheduler.Ignored)
  }
}
