internal import JSON
internal import Messages
internal import Net

/// Creates a `TaskFailure` from other errors, and prepares a failure for being reported in a task's result.
extension TaskFailure {
  /// Returns a failure with the code `lost` for a host that did respond, but with an unusable response.
  static func badResponse(_ message: String, isRetryable: Bool = true) -> TaskFailure {
    var failure = TaskFailure(.lost, message, isRetryable: isRetryable)
    failure.hadResponse = true
    return failure
  }

  /// A copy whose message, JSON pointer and response URL are each truncated to `Limits.maxErrorMessageBytes`, so that
  /// they fit in a task's result.
  var truncated: TaskFailure {
    var failure = self
    failure.message = Self.truncated(message)
    failure.pointer = pointer.map(Self.truncated)
    if let answer { failure.answer = Answer(url: Self.truncated(answer.url), status: answer.status) }
    return failure
  }

  /// Returns a copy in which the secret values that `mask` knows are redacted from all text.
  func masked(by mask: SecretMask) -> TaskFailure {
    var failure = self
    failure.message = mask.text(message, mayBeTruncated: true)
    failure.pointer = pointer.map { mask.text($0) }
    failure.diagnostics = diagnostics.map { Array(mask.value(JSONValue(trusted: $0[...]), mayBeTruncated: true).bytes) }
    failure.responseText = responseText.map { mask.text($0, mayBeTruncated: true) }
    if let answer { failure.answer = Answer(url: mask.text(answer.url, mayBeTruncated: true), status: answer.status) }
    return failure
  }

  private static func truncated(_ text: String) -> String {
    guard text.utf8.count > Limits.maxErrorMessageBytes else { return text }
    return String(decoding: text.utf8.prefix(Limits.maxErrorMessageBytes), as: UTF8.self) + "…"
  }

  init(_ error: ArgumentError) { self.init(.badArguments, error.message, pointer: error.pointer) }

  /// Converts any error that a task threw into the failure that is reported to the client.
  init(from error: any Error) {
    switch error {
    case let failure as TaskFailure: self = failure
    case let error as HTTPClientError:
      self = TaskFailure(error) ?? TaskFailure(.internal, "the task stopped without being cancelled")
    case is CancellationError: self.init(.internal, "the task stopped without being cancelled")
    default: self.init(.internal, "\(error)")
    }
  }

  /// Converts the error of an HTTP request. Returns nil for a cancelled request, because cancellation is not a failure.
  init?(_ error: HTTPClientError) {
    let code: Code? =
      switch error.code {
      // If a request was already sent, the invalid URL or request resulted from a response, such as a redirect.
      case .badURL, .badRequest: error.isKnownUnprocessed ? .badArguments : .httpStatus
      case .dns: .dns
      case .connect: .connect
      // `connect` guarantees that the server did not process the request, so any other broken connection is `lost`.
      case .closed, .protocolError: error.isKnownUnprocessed ? .connect : .lost
      case .tls: .tls
      case .timeout: .timeout
      case .tooLarge, .headTooLarge: .tooLarge
      case .tooManyRedirects: .httpStatus
      case .forbidden: .rejected
      case .cancelled: nil
      }
    guard let code else { return nil }
    self.init(code, error.message, mayHaveTakenEffect: !error.isKnownUnprocessed)
    answer = error.response.map { Answer(url: $0.url, status: $0.status) }
    // The node's SSRF rules blocked the destination, and would block a retry too.
    guard error.code == .forbidden else { return }
    isForbiddenTarget = true
    isRetryable = false
  }
}
