// # Loop
//
// This target is the event loop, and the layer between Ignareo and Linux: sockets, timers, child processes, signals,
// files and name resolution.
//
// ## The model
//
// An `EventLoop` is one thread around one epoll instance. Each iteration waits for ready file descriptors or the next
// timer, calls their handlers, fires expired timers, runs queued jobs, and flushes the writes of all those.
//
// Code runs on a loop in two ways:
//
// - Callbacks carry the data. A `TCPConnection` passes received bytes to its delegate, which parses them and writes a
//   response, without a Swift task or a continuation.
// - Async functions carry multi-step control flow. The loop is their executor, so a task from `loop.spawn` runs and
//   resumes on the loop's thread, and can use the same objects as the callbacks.
//
// A process may run several loops. An object that does I/O belongs to exactly one of them.
//
// ## Invariants
//
// - Thread confinement replaces locks. A class that is "guarded by the loop's thread" may be used only there, which
//   `assertCurrent` checks. Other threads send it work with `execute` or `spawn`.
// - A loop must not block. Disk I/O and long computations go to a `BackgroundThread` or a `BlockingCall`.
// - An iteration is bounded. `LoopLimits` caps its events and jobs, and a timer that another timer schedules waits for
//   the next iteration.
// - Swift tasks are created only here. A bare `Task { }` or `Task.sleep` would resume on another thread, so a style
//   test rejects them elsewhere.
// - Received bytes are borrowed. They are in a buffer that all sockets of the loop share, and are valid only until the
//   handler returns.
// - `loop.now` is monotonic, and constant during an iteration.
// - A write is queued, and never waits. The writer applies backpressure by pausing while the connection is congested.
//
// ## Where to read on
//
// Start with `EventLoop`, then `Poller` for epoll and `EventLoop+tasks` for Swift concurrency.
//
// - `TCPListener`, `TCPConnection` and `UDPSocket` are the sockets. `HappyEyeballsConnector` connects to a host that
//   has several addresses, which `Resolver/` looks up.
// - `SwiftTaskPool` reuses Swift tasks for jobs that run in large numbers.
// - `Process/` runs and supervises child processes.
// - `Files/` has the blocking file operations that durability depends on.
// - `Log` writes structured log events.
