// # Ignareo
//
// This target has two parts:
//
// - `Library/` is the public library, which a Swift program gets with `import Ignareo`. Every `public` declaration is
//   in that directory. A program registers its functions in `TaskTypes`, and calls `Node.main` to become a node. Each
//   function receives a `TaskContext`, through which it sends HTTP requests (`Session`) and spawns child tasks.
//   `Library/Cluster/` submits tasks to a cluster. `Client/` connects it to `IgnareoClient`, on a loop of its own.
// - Everything else is the node: the cluster member that runs tasks. Its declarations are at most `package`, so they
//   are not part of the library's API. `ignareo node` and `Node.main` run the same node.
//
// ## The model
//
// - A task type (`TaskType`) is a named function from JSON arguments to a JSON result. It is built in, such as `http`,
//   or written in Swift, or run by a worker, which is an external program.
// - An attempt is one run of a task.
// - A shard is a group of one batch's tasks that a coordinator sends in one HTTP request. The response streams the
//   results. Clients can also submit tasks directly, without a coordinator.
// - The gate is the node's rate and concurrency limiter. Each coordinator has its own gate on the node.
//
// A node runs one or more event loops. The HTTP API and the `TaskPool`, which holds all tasks, run on the first loop.
// Each loop has a `LoopRunner`, which runs attempts. `NodeService` creates these parts, and starts and stops them.
//
// ## The path of a task
//
// 1. Request. `NodeAPI` routes `POST /shards` to `ShardEndpoints`. Direct submissions go to `TaskEndpoints`
//    (`POST /tasks`) or arrive over a WebSocket (`TaskSocket`).
// 2. Validation. Each valid task becomes a `CheckedTask`. `TaskPool` rejects new tasks if it is full or draining.
// 3. Queue. `TaskPool` queues a `TaskRecord` for the task. When one of the pool's slots is free, the pool creates an
//    `Attempt` and assigns it to a loop. Tasks for the same host prefer the same loop, to reuse its connections.
// 4. Gate. An attempt from a shard waits until the gate admits it. Its `TaskPass` also takes each of its HTTP requests
//    through the gate.
// 5. Run. `LoopRunner` calls the task type's function and enforces the timeout. For `http`, the function runs a
//    `FetchPipeline`. For a worker, the function passes the call to a process of a `WorkerPool`.
// 6. Result. `LoopRunner` reports the `TaskOutcome` to `TaskPool`. For a shard's task, `ShardRun` streams the result
//    to the coordinator. For a direct submission, the pool retains the result for a limited time.
//
// ## Invariants
//
// - An attempt stays on one loop from start to end, and its function must not block that loop.
// - The library can be called from any thread. An asynchronous call that is not pinned to its loop goes through the
//   runner's `LoopBridge`. A synchronous call takes a lock or enqueues its work, and never waits for a loop.
// - `TaskPool` and the runners communicate by messages: attempts go to a runner, and reports come back.
// - Cancelling an attempt cancels its child tasks, and a `TaskRun` ends only after all of its children have ended.
// - Waiting for the gate, or for the first connection or a worker process, does not count toward an attempt's timeout.
// - The node retries only directly submitted tasks. A shard's task is retried by its coordinator.
// - A shard's results are retained, within limits on time and memory, until the coordinator has stored them durably.
//   A coordinator can therefore resume the stream after a broken connection or a restart.
// - If a coordinator reads a shard's results too slowly, the shard's queued tasks do not start (backpressure).
// - `CoordinatorClaims` rejects requests from a coordinator process that a successor has replaced (fencing).
//
// ## Where to read next
//
// For the library, start with `Library/Node.swift`, `Library/TaskDefinition.swift` and `Library/TaskContext.swift`. For
// the node, start with `Role/NodeService.swift`, `Pool/TaskPool.swift` and `Pool/LoopRunner.swift`.
//
// - `API/` and `Socket/` are the node's HTTP and WebSocket API. `Limits.swift` has the limits and timeouts.
// - `Types/` has the built-in task types. `Pipeline/` runs `http` tasks, with `Cache/`, `Cookies/`, `Crawl/`, `Login/`,
//   `OAuth/` and `Store/` for their features.
// - `Gate/` has the gate, and `Permits/` applies it to the requests of worker processes.
// - `Worker/` manages worker processes, and `Python/` runs uploaded Python code in them.
