// # Loop
//
// This target is the event loop, and the layer between Ignareo and Linux: sockets, timers, child processes, signals,
// files and name resolution.
//
// ## The model
//
// An `EventLoop` is one thread around one epoll instance. Each iteration waits for ready file descriptors or the next
// timer, calls their handlers, fires expired timers, runs queued jobs (closures and resumed Swift tasks), and flushes
// the data that these handlers, timers and jobs have written to connections.
//
// Code runs on a loop in two ways:
//
// - Callbacks handle the data path. A `TCPConnection` passes received bytes to its delegate, which parses them and
//   writes a response, without a Swift task or a continuation.
// - Async functions handle multi-step control flow. The loop is their executor, so a task from `EventLoop.spawn` runs
//   and resumes on the loop's thread, and can use the same objects as the callbacks.
//
// A process may run several loops. Each socket, pipe, timer and child process belongs to exactly one of them.
//
// ## Invariants
//
// - Thread confinement replaces locks. A class that is "guarded by the loop's thread" may be used only on that thread;
//   most check this with `EventLoop.assertCurrent`. Other threads send work to the loop with `execute` or `spawn`.
// - A loop must not block. Disk I/O and long computations go to a `BackgroundThread` or a `BlockingCall`.
// - An iteration is bounded. `LoopLimits` caps its events and jobs. A timer that is scheduled from a timer callback
//   fires no earlier than the next iteration.
// - Unstructured Swift tasks are created only in this target. A bare `Task { }` or `Task.sleep` would resume on another
//   thread, so a style test rejects them in the other source targets.
// - Received bytes are borrowed. They are in a buffer that all sockets and pipes of the loop share, and are valid only
//   until the handler returns.
// - `EventLoop.now` is monotonic, and constant during an iteration.
// - A write to a connection or a pipe never blocks: the data is queued, without a limit. The writer must apply
//   backpressure by pausing while `isCongested` is true.
//
// ## Reading order
//
// Start with `EventLoop`, then `Poller` for epoll and `EventLoop+tasks` for Swift concurrency.
//
// - `TCPListener`, `TCPConnection` and `UDPSocket` are the sockets. `Resolver/` looks up a host's addresses, and
//   `HappyEyeballsConnector` races connections to them.
// - `SwiftTaskPool` reuses Swift tasks for short async operations that run in large numbers.
// - `Process/` runs and supervises child processes.
// - `Files/` has the blocking file operations, including fsync and atomic replacement.
// - `Log` writes structured log events.
