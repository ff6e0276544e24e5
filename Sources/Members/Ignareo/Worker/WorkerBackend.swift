internal import Loop

/// Runs calls (task attempts) in external worker processes. `submit` and `stop` are both called on `loop`, and `stop`
/// may arrive before `submit`.
protocol WorkerBackend: AnyObject, Sendable {
  var loop: EventLoop { get }
  func submit(_ call: WorkerCall, _ continuation: WorkerCall.Continuation)
  func stop(_ call: WorkerCall)
}

extension WorkerBackend {
  /// Submits the call and waits for its outcome. Can be called from any event loop. Cancelling the Swift task stops the
  /// call.
  func outcome(of call: WorkerCall, isolation: isolated (any Actor)? = #isolation) async -> WorkerOutcome {
    // A memory barrier that makes the backend's writes to the call visible to the thread sanitizer.
    defer { call.acquire() }
    return await withTaskCancellationHandler {
      // Capturing `isolation` gives the closure its caller's isolation, which saves two executor enqueues.
      _ = isolation
      return await withUnsafeContinuation { (continuation: WorkerCall.Continuation) in
        if loop.isCurrent { submit(call, continuation) } else { loop.execute { self.submit(call, continuation) } }
      }
    } onCancel: {
      if loop.isCurrent { stop(call) } else { loop.execute { self.stop(call) } }
    }
  }
}
