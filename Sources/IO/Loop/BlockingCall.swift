/// Runs one blocking call on a new thread. Use it for infrequent work, such as writing a small file once a minute;
/// frequent work belongs on a long-lived `BackgroundThread`.
package enum BlockingCall {
  /// Runs `body` on a new thread and returns its result.
  ///
  /// - Parameters:
  ///   - name: the thread name, at most 15 bytes.
  ///   - loop: the event loop on which the caller resumes.
  /// - Throws: a `LoopError` with the code `exhausted` if the thread cannot be created; `body` has not run in that
  ///   case.
  package static func run<Value: Sendable>(
    _ name: String, on loop: EventLoop, _ body: @escaping @Sendable () -> Value
  ) async throws(LoopError) -> Value {
    let result = await withUnsafeContinuation {
      (continuation: UnsafeContinuation<Result<Value, LoopError>, Never>) in
      let thread = BlockingThread(name) {
        let value = body()
        loop.execute { continuation.resume(returning: .success(value)) }
      }
      let errorNumber = thread.start()
      guard errorNumber != 0 else { return }
      continuation.resume(returning: .failure(LoopError(errno: errorNumber, "start a thread for \(name)")))
    }
    return try result.get()
  }
}
