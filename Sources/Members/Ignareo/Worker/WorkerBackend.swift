internal import Loop

/// Where a task leaves its `WorkerCall`. Both functions run on `loop`, in either order.
protocol WorkerBackend: AnyObject, Sendable {
  var loop: EventLoop { get }
  func submit(_ call: WorkerCall, _ continuation: WorkerCall.Continuation)
  func stop(_ call: WorkerCall)
}

extension WorkerBackend {
  /// Waits, in a task of any loop, until a process has responded. Cancelling the task stops the call.
  func outcome(of call: WorkerCall, isolation: isolated (any Actor)? = #isolation) async -> WorkerOutcome {
    defer { call.acquire() }
    return await withTaskCancellationHandler {
      _ = isolation  // Mentioned, so that the closure is isolated like its caller: else it costs two enqueues.
      return await withUnsafeContinuation { (continuation: WorkerCall.Continuation) in
        if loop.isCurrent { submit(call, continuation) } else { loop.execute { self.submit(call, continuation) } }
      }
    } onCancel: {
      if loop.isCurrent { stop(call) } else { loop.execute { self.stop(call) } }
    }
  }
}
