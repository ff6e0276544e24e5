/// Runs `body` on a new event loop on the calling thread, blocks until `body` finishes, and returns its result.
package func runOnLoop<Value: Sendable>(_ body: @escaping @Sendable (EventLoop) async throws -> Value) throws -> Value {
  let loop = try EventLoop(name: "main")
  let outcome = Outcome<Value>()
  loop.spawn {
    do { outcome.result = .success(try await body(loop)) } catch { outcome.result = .failure(error) }
    loop.stop()
  }
  loop.run()
  guard let result = outcome.result else { preconditionFailure("the main loop ended before its task") }
  return try result.get()
}

/// Passes the result of `body` out of the event loop.
///
/// Guarded by: the loop's thread, which also reads the result after the loop has stopped.
private final class Outcome<Value: Sendable>: @unchecked Sendable {
  var result: Result<Value, any Error>?
}
