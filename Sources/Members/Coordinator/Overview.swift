// # Coordinator
//
// This target is the coordinator: the cluster member that accepts batches of tasks over HTTP, stores them, sends them
// to nodes and serves their results. The pure state machines of the Batch target make the decisions. This target is
// their I/O shell: it feeds them inputs and performs their effects.
//
// ## The model
//
// - The journal holds each batch's tasks and results in append-only logs: in files, in PostgreSQL or only in memory.
// - A shard is a group of one batch's tasks that is sent to a node in one HTTP request. The response streams the
//   outcomes of the tasks.
// - A non-repeatable task is a task that must not run twice.
// - Fencing keeps two processes of the same coordinator from using the nodes at once, for example during a failover.
//
// `CoordinatorService` creates the parts, connects them, and starts and stops them. `Endpoints` creates the HTTP
// endpoints and gives each endpoint only the parts that it uses. `CoordinatorAPI` routes requests to the endpoints.
//
// `Dispatcher` is only the shell of `DispatchMachine`, which schedules tasks and tracks shards. The dispatcher feeds
// the machine, delegates its effects and serves queries about its state. Other parts do the remaining work:
//
// - `BatchRegistry` holds the batches, and `NodeRegistry` the nodes' addresses and problems.
// - Each `BatchObserver` of the registry keeps one aspect of the batches, such as `BatchRetention` and
//   `IdempotencyKeys`.
// - `BatchController` cancels, pauses and changes running batches.
// - `ShardTransport` sends, resumes and cancels shards.
// - `JournalWriter` is the shell of `JournalMachine`, which orders the writes and the actions that depend on them. The
//   writer performs the writes, and `JournalEffects` performs the effects on running batches.
//
// ## The path of a batch
//
// 1. Submission. `SubmissionEndpoint` handles `POST /batches`, whose options are `BatchOptions`. A `BatchDraft`
//    validates the tasks and writes them to the journal as they arrive.
// 2. Journal. `BatchCreator` commits the draft through `JournalWriter`. Once the batch is durable, the creator adds a
//    `BatchRecord` to `BatchRegistry`, and the submission is acknowledged.
// 3. Scheduler. `JournalEffects` passes the batch to `Dispatcher`, and `NodeWatch` reports each node's load and
//    liveness to it. The dispatch machine assigns the tasks to nodes in shards.
// 4. Shard. `ShardTransport` reads a shard's tasks from the journal into a `ShardBody`, and sends `POST /shards`.
// 5. Node. The node runs the tasks. A `ShardExchange` turns the streamed response into events for the dispatch
//    machine, which retries or ends each task.
// 6. Results. `ResultKeeper` writes the final results to the journal. Once they are durable, `ResultStream` sends
//    them to clients, and `Acknowledgements` notifies the node that it can discard the shard's results.
//
// ## Invariants
//
// - The parts run on one event loop, so they need no locks. Disk I/O and large parsing and encoding jobs run on other
//   threads.
// - An input that arises while `Dispatcher` performs effects is queued, and is handled after those effects.
// - A batch is acknowledged, and a result is visible to clients, only after it is durable.
// - A non-repeatable task is sent only after the journal has durably recorded the intent to send it.
// - A node is used only after `Fencing` has admitted it. A process that a successor has replaced stops using the nodes.
// - Dispatch pauses while the journal is full, failing or lagging (backpressure).
// - A slow client blocks nothing else, because `ResultStream` reads a chunk only after the client took the last one.
//
// ## Where to read next
//
// Start with `Overview.swift` in the Batch target. Then read `Role/CoordinatorService.swift`, `API/Endpoints.swift` and
// `Dispatch/Dispatcher.swift`.
//
// - `Role/CoordinatorRole.swift` is the entry point of the process. `EmbeddedCoordinator` runs inside another command.
// - `Journal/` has the storage. `DurableEngine` writes group commits to a `FileStore` or a `PostgresStore`.
// - `Standby/` elects the active coordinator among those that share a PostgreSQL journal. `Fence/` does the fencing.
// - `Leases/` enforces cluster-wide rate and concurrency limits by leasing each limit to one node at a time.
// - `Pools/` has named collections of task inputs, and `Queues/` long-lived chains of batches.
// - `Idempotency/` recognizes repeated requests.
// - `Schedules/` submits batches periodically. The Cron target decides when.
// - `Callbacks/` sends webhooks. `Problems/` and `Dashboard/` report the cluster's state to operators.
