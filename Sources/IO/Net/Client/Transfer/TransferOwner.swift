import HTTP

/// The caller that started an `HTTPTransfer` (an HTTP request in progress) and receives its response: either a set of
/// callbacks or a suspended Swift task.
enum TransferOwner {
  typealias Outcome = Result<HTTPClientTiming, HTTPClientError>

  struct Callbacks {
    let onHead: (HTTPClientResponse.Head) -> Void
    let onBody: ([UInt8]) -> Void
    let onEnd: (Outcome) -> Void
  }

  /// The transfer has not been started.
  case none
  /// The owner receives the response through callbacks as it arrives.
  case streaming(Callbacks)
  /// The owner is a suspended task, which is resumed once the whole response has been collected.
  case awaiting(UnsafeContinuation<Void, Never>)
  /// The owner has been notified of the outcome. Its callbacks or continuation have been released.
  case notified(Outcome)

  func notify(_ outcome: Outcome) {
    switch self {
    case .none, .notified: break
    case .streaming(let callbacks): callbacks.onEnd(outcome)
    case .awaiting(let continuation): continuation.resume()
    }
  }
}
