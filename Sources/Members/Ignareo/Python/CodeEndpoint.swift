internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Handles `GET` and `PUT /code/{hash}`. A coordinator uses `GET` to check whether this node has the Python code with
/// that SHA-256 hash, and `PUT` to upload the code.
struct CodeEndpoint {
  /// Nil if the node was started without `--python`.
  let store: CodeStore?
  let log: Log

  func handle(_ exchange: HTTPExchange, hash: String) {
    let missing = Problem.notFound(exchange.request.path)
    guard let store, ShippedCode.isHash(hash) else { return exchange.respond(missing) }
    guard exchange.request.method == "PUT" else {
      return store.touch(hash) ? exchange.respond(status: 204) : exchange.respond(missing)
    }
    exchange.collectBody(upTo: ShippedCode.maxBytes) { body in
      switch body {
      case .failure(let error): exchange.respond(Problem(error))
      case .success(let bytes):
        store.store(ShippedCode(hash: hash, bytes: bytes), on: exchange.loop) { problem in
          if let problem {
            log.warning("code_refused", ["hash": hash, "cause": problem.detail])
            return exchange.respond(problem)
          }
          log.info("code_received", ["hash": hash, "bytes": "\(bytes.count)"])
          exchange.respond(status: 204)
        }
      }
    }
  }
}
