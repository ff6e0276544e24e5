internal import JSON
internal import Messages
internal import Net

extension TaskFailure {
  /// A `lost` attempt whose host has responded, but not usefully.
  static func badResponse(_ message: String, isRetryable: Bool = true) -> TaskFailure {
    var failure = TaskFailure(.lost, message, isRetryable: isRetryable)
    failure.hadResponse = true
    return failure
  }

  /// With its texts cut to what a result line carries.
  var bounded: TaskFailure {
    var failure = self
    failure.message = Self.bounded(message)
    failure.pointer = pointer.map(Self.bounded)
    if let answer { failure.answer = Answer(url: Self.bounded(answer.url), status: answer.status) }
    return failure
  }

  func masked(by mask: SecretMask) -> TaskFailure {
    var failure = self
    failure.message = mask.text(message, mayBeTruncated: true)
    failure.pointer = pointer.map { mask.text($0) }
    failure.diagnostics = diagnostics.map { Array(mask.value(JSONValue(trusted: $0[...])).bytes) }
    failure.responseText = responseText.map { mask.text($0, mayBeTruncated: true) }
    if let answer { failure.answer = Answer(url: mask.text(answer.url, mayBeTruncated: true), status: answer.status) }
    return failure
  }

  private static func bounded(_ text: String) -> String {
    guard text.utf8.count > Limits.messageBytes else { return text }
    return String(decoding: text.utf8.prefix(Limits.messageBytes), as: UTF8.self) + "…"
  }

  init(_ error: ArgumentError) { self.init(.badArguments, error.message, pointer: error.pointer) }

  /// Whatever a task threw, as the failure that its submitter is told.
  init(from error: any Error) {
    switch error {
    case let failure as TaskFailure: self = failure
    case let error as HTTPClientError:
      self = TaskFailure(error) ?? TaskFailure(.internal, "the task stopped without being cancelled")
    case is CancellationError: self.init(.internal, "the task stopped without being cancelled")
    default: self.init(.internal, "\(error)")
    }
  }

  /// nil for a transfer that was cancelled: that is no failure of its own.
  init?(_ error: HTTPClientError) {
    let code: Code? =
      switch error.code {
      // A server's answer may have led there.
      case .badURL, .badRequest: error.isKnownUnprocessed ? .badArguments : .httpStatus
      case .dns: .dns
      case .connect: .connect
      // `connect` promises that nothing was sent: a connection that broke later has its own word.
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
    guard error.code == .forbidden else { return }
    (isForbiddenTarget, isRetryable) = (true, false)
  }
}
