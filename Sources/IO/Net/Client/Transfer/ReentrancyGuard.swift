/// A reentrancy guard that defers work while one of `HTTPClient`'s engines (libcurl or the built-in HTTP/1.1
/// implementation) is on the call stack.
///
/// The callbacks of a transfer (a request in progress) run inside libcurl or inside the HTTP/1.1 response parsing loop,
/// and may cancel or resume a transfer from there. But libcurl must never be reentered from one of its callbacks, and a
/// connection must not be closed while the parser is reading from it. Such operations therefore wait until the
/// outermost engine call has returned.
///
/// Guarded by: the client's event loop.
final class ReentrancyGuard {
  private var depth = 0
  private var deferred: [() -> Void] = []

  var isEngineOnStack: Bool { depth > 0 }

  /// Runs `work` immediately if no engine is on the stack, and otherwise when the outermost engine call returns.
  func runOrDefer(_ work: @escaping () -> Void) {
    if isEngineOnStack { deferred.append(work) } else { work() }
  }

  /// Runs `call`, a call into an engine. Work that is passed to `runOrDefer` meanwhile runs when the outermost
  /// `withEngineOnStack` returns.
  func withEngineOnStack<Result>(_ call: () -> Result) -> Result {
    depth += 1
    defer {
      depth -= 1
      if depth == 0, !deferred.isEmpty { runDeferred() }
    }
    return call()
  }

  private func runDeferred() {
    let due = deferred
    deferred = []
    for work in due { work() }
  }
}
