// # Batch
//
// This target makes a coordinator's decisions: what is written to the journal, which node runs which task, and what
// happens after a failure. It also defines the format of the journal's records.
//
// ## The model
//
// A client submits a batch of tasks to a coordinator, and nodes run them. The main terms are:
//
// - An attempt is one run of a task. A non-repeatable task is a task that must not run twice.
// - The journal is the coordinator's durable state. Each batch has two append-only logs in it: tasks and results.
// - A shard is a group of one batch's tasks that is sent to a node in one HTTP request. The response streams the
//   outcomes of the attempts.
// - A key is a host or a custom string by which tasks are rate limited and routed.
// - A lane is a FIFO queue of one batch's tasks that are scheduled alike.
// - A node's credit is the number of additional tasks that the node can be sent.
//
// Three state machines handle a batch. `JournalMachine` orders the writes and the actions that depend on them.
// `Scheduler` assigns tasks to nodes. `DispatchMachine` wraps the scheduler, and tracks each shard's request. Their
// caller, the I/O shell, performs their effects and passes messages between the journal and dispatch machines.
//
// ## The path of a batch
//
// 1. Submission. The shell validates the tasks, and passes the batch to `JournalMachine` with the input `.submit`.
// 2. Journal. `JournalMachine` commits the task log. Once the log is durable, the machine acknowledges the submission
//    and emits `.schedule`, which carries the batch to `DispatchMachine`.
// 3. Scheduler. `Scheduler` puts the tasks in lanes. `Router` chooses each lane's run queue, `Admission` checks the
//    limits of the lane's key, and `ShardPlanner` forms a shard for a node that has credit.
// 4. Shard. `DispatchMachine` emits `.read` to load the tasks from the journal, `.recordIntent` if any of them is
//    non-repeatable, and then `.post` to send the shard.
// 5. Node. The node runs the tasks, and the shell reports the node's response as `ShardEvent` values. `Settlement`
//    turns each finished attempt into a retry or into the task's final result, a `TaskEnd`.
// 6. Results. `JournalMachine` appends the results to the result log, and publishes them (makes them visible to
//    clients) once they are durable. After the last result, the machine writes the `BatchOutcome`.
//
// After a restart, `BatchRecovery` rebuilds each unfinished batch from its logs. `Takeover` then holds the batch until
// the nodes have listed the shards that they still have, so that those shards can be resumed.
//
// ## Invariants
//
// - The machines perform no I/O and read no clock, so the same inputs and random seed always give the same effects.
//   There are two shells: the Coordinator target uses real storage and sockets, and the simulator uses virtual ones.
// - Every task gets exactly one result, however many attempts it has.
// - Tasks are acknowledged and scheduled only after they are durable.
// - A non-repeatable task is sent only after the intent to send it is durable. If the coordinator cannot find out
//   whether such a task ran, the task ends as `unknown` and is not sent again (at-most-once execution).
// - Results are published only after they are durable, in their order of arrival, with consecutive sequence numbers.
// - A result can add child tasks to its batch. The children become durable with the result, and are written to the
//   task log exactly once. The batch does not end before then.
//
// ## Where to read next
//
// Start with `Journal/JournalMachine.swift`, `Dispatch/DispatchMachine.swift` and `Scheduler/Scheduler.swift`. The
// `Input` and `Effect` types of each machine are its contract with its caller.
//
// - `Tasks/` parses tasks and tracks their states. `Records/` has the record format and recovery.
// - `Scheduler/Ledger.swift` has the tables that the scheduler's components share.
// - `Dispatch/Fence.swift` keeps two processes of the same coordinator from using the nodes at once (fencing).
// - `Growth/` creates child tasks. `Pools/` builds tasks from pools, which are named collections of input values.
// - `Queues/` chains batches into long-lived queues.
// - `Liveness/` decides when a gossip message that a node is suspect or dead affects scheduling.
//
// `BatchWorld` in the Simulation target runs the machines under injected failures, and checks their guarantees.
