internal import Loop

/// Runs the library's asynchronous calls on an event loop, for callers that are not pinned to it: an unstructured
/// task, an actor, or a task of another loop.
final class LoopBridge: Sendable {
  /// One call's result, which either the call's task or `close` provides, whichever is first.
  private final class Outcome<Value: Sendable>: Sendable {
    private let state = Lock<(result: Result<Value, any Error>?, caller: UnsafeContinuation<Void, Never>?)>((nil, nil))

    func provide(_ result: Result<Value, any Error>) {
      let caller = state.withLock { state in
        state.result = state.result ?? result
        return state.caller.take()
      }
      caller?.resume()
    }

    /// Waits for the result, even if the caller is cancelled.
    func get() async throws -> Value {
      await withUnsafeContinuation { caller in
        state.withLock { if $0.result == nil { $0.caller = caller } else { caller.resume() } }
      }
      guard let result = state.withLock({ $0.result }) else { preconditionFailure("a call resumed without a result") }
      return try result.get()
    }
  }

  private struct State {
    /// Ends each call that has not returned, by the call's number.
    var aborts: [Int: @Sendable () -> Void] = [:]
    var callCount = 0
    var isClosed = false
  }

  private let loop: EventLoop
  private let state = Lock(State())

  init(to loop: EventLoop) { self.loop = loop }

  /// Runs `body` on the loop, and forwards the caller's cancellation to it. A cancelled caller starts nothing.
  @inline(never)
  func run<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
    try Task.checkCancellation()
    // The caller does not wait for the task itself, which never ends if its loop stops first.
    let outcome = Outcome<Value>()
    let (number, task) = try state.withLock { state in
      guard !state.isClosed else {
        throw TaskFailure(.rejected, "the node of this session or task has stopped", isRetryable: false)
      }
      let task = loop.spawn {
        do { outcome.provide(.success(try await body())) } catch { outcome.provide(.failure(error)) }
      }
      state.callCount += 1
      state.aborts[state.callCount] = {
        task.cancel()
        outcome.provide(.failure(CancellationError()))
      }
      return (state.callCount, task)
    }
    defer { _ = state.withLock { $0.aborts.removeValue(forKey: number) } }
    return try await withTaskCancellationHandler(operation: { try await outcome.get() }, onCancel: task.cancel)
  }

  /// Cancels the unfinished calls and refuses later ones, because a loop that has stopped would never complete them.
  func close() {
    let aborts = state.withLock { state in
      state.isClosed = true
      return exchange(&state.aborts, with: [:])
    }
    for abort in aborts.values { abort() }
  }
}
