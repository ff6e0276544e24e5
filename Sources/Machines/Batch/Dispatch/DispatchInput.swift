package import Clockwork
package import Messages

extension DispatchMachine {
  /// Indirect, like `Effect`, because a copy of any case would otherwise cost as much as that of the largest.
  package indirect enum Input: Sendable {
    /// A batch that is safe in the journal.
    case batchAdded(UUIDv7, TaskTable, BatchChange = BatchChange())
    /// More tasks of an open batch, or the children of its results, safe in the journal.
    case tasksAdded(UUIDv7, TaskTable)
    /// So many results with additions have no more tasks to add.
    case parentsSettled(UUIDv7, count: Int)
    /// An open batch gets no more, and that is safe in the journal.
    case batchClosed(UUIDv7)
    /// Nothing more of the batch is wanted.
    case cancel(UUIDv7)
    /// Ignored while `takeover` holds the batch.
    case cancelTasks(UUIDv7, TaskCancellation)
    /// Whether the batch is paused: nothing new of it is sent then.
    case pause(UUIDv7, Bool)
    /// New terms for the batch's tasks, safe in the journal.
    case change(UUIDv7, BatchChange)
    /// A batch that an earlier coordinator began.
    case restored(RestoredBatch)
    /// A key's target has asked an earlier coordinator to be left alone, and so much of that is left.
    case keyPaused(TaskKey, left: Duration)
    /// What is left of the interval of a slow rate that an earlier coordinator charged.
    case keyPaced(TaskKey, left: Duration, interval: Duration)
    /// The cluster is joined: nodes can be asked.
    case joined
    /// Whoever has not said by now what it holds of earlier batches is not waited for.
    case giveOut

    /// A node that appeared, or what is known of it now.
    case node(NodeReport)
    /// It left in good order, and ends what it runs.
    case nodeLeft(NodeReport)
    /// Gossip has declared it dead, which a network partition can cause too: `Effect.nodeForgotten` follows, unless it
    /// returns within the grace period.
    case nodeUnreachable(String)
    /// Its process is known to be gone: another one has its name.
    case nodeGone(String)

    /// What `Effect.ask` was answered.
    case kept(by: String, inquiry: Int, [RetainedShard])
    case notAsked(String, inquiry: Int, why: String)
    /// What `Effect.read` gave.
    case read(ShardID, ShardReading)
    /// What `Effect.intend` asked for is durable.
    case intended(ShardID)
    case heard(ShardID, ShardNews)
    /// Whether the node has taken what `Effect.cancel` asked for.
    case cancelAnswered(Int, isTaken: Bool)

    /// Whether there is no room for results: then nothing new is sent.
    case full(Bool)
    /// Whether the `Fence` still waits for claims: then nothing new is sent either.
    case held(Bool)
    /// Another coordinator has the batches now. No later input has an effect.
    case deposed
    /// A moment asked for by `Effect.wake` has come.
    case wake
  }

  /// What the shell has to do, in this order.
  package indirect enum Effect: Sendable {
    /// Tasks of one batch have their one result each.
    case ended([TaskEnd])
    /// An attempt that was not its task's last, and the shard whose answer told of it.
    case attemptFailed(FailedAttempt, toldBy: UUIDv7?)
    /// A task's target wants to be left alone, also by a coordinator that is started again.
    case paused(KeyPause)
    /// A node went down under tasks: a coordinator that is started again is to count that, too.
    case nodeLost(NodeLossReport)
    /// The batch was paused for this reason, and must stay so after a restart.
    case stopped(UUIDv7, reason: String)
    /// Every task of the batch has its result.
    case batchEnded(UUIDv7, BatchProgress)

    /// The shard's tasks are wanted: `Input.read`.
    case read(Shard)
    /// It is to be durable that these tasks go to the shard's node, before they do: `Input.intended`.
    case intend(Shard, wireID: UUIDv7, [UInt32])
    /// The journal says that these may have acted, and they surely have not.
    case takeBack(UUIDv7, [UInt32])
    /// Of the tasks that were read these stay behind when the shard goes out.
    case leaveOut(ShardID, [UInt32])
    /// The tasks that were read go to the shard's node, which hands back what it has not begun within that time.
    case post(Shard, wireID: UUIDv7, beginWithin: Duration?)
    /// The node is asked for the shard's results, behind so many.
    case attach(Shard, wireID: UUIDv7, after: Int)
    /// Of this shard nothing more is to be heard.
    case breakOff(ShardID)
    /// The node is to cancel tasks of the shard, or to hand them back: `Input.cancelAnswered`.
    case cancel(Int, Shard, wireID: UUIDv7, ShardCancellation)
    /// Once all that was told of the shard is durable, its node need not keep it any more.
    case acknowledge(Shard, wireID: UUIDv7)
    /// The node may forget a shard of which nothing is wanted.
    case forget(wireID: UUIDv7, node: String)
    /// The node is to say which shards of this coordinator it keeps: `Input.kept` or `notAsked`.
    case ask(String, inquiry: Int)
    /// Nothing is under way any more with a node that has left or is unreachable.
    case nodeForgotten(String)

    /// For people.
    case tell(Story)
    /// `Input.wake` is due then.
    case wake(at: Instant)
  }

  /// What people who look after a cluster want to know.
  package enum Story: Sendable {
    case detached(Shard, why: String)
    case attached(Shard)
    case over(Shard, ShardEnd, why: String)
    /// The batch's tasks cannot be read now.
    case withheld(Shard)
    case notAsked(String, why: String)
    case ejected(EjectedNode)
    case impaired(ImpairedNode)
    case restored(node: String)
    case ignored(Scheduler.Ignored)
  }
}
