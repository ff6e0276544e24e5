/// The failure of a running flow (a task that runs a scripted sequence of HTTP requests), or of one of its requests.
package struct FlowFailure: Error, Equatable, Sendable {
  /// The public API's error codes that a flow can fail with. `lost` means that the connection broke during a request.
  package enum Code: String, Sendable, CaseIterable {
    case timeout, lost, connect, dns, tls, assertion, rejected, `internal`
    case badArguments = "bad_arguments"
    case httpStatus = "http_status"
    case tooLarge = "too_large"
  }

  package var code: Code
  package var message: String
  /// The JSON pointer of the failed step within the flow's arguments. `FlowMachine` sets it.
  package var pointer = ""
  /// If nil, `code` determines whether the failure is retryable.
  package var isRetryable: Bool?
  /// For a failed request, whether the server may have processed it. For a failed flow, whether any step may have had a
  /// side effect that a retry would repeat.
  package var mayHaveTakenEffect: Bool

  /// Whether the code is `rejected` because the cluster's own rules forbid the target address.
  package var isForbiddenTarget = false
  /// The delay from the server's `Retry-After` header.
  package var retryAfter: Duration?
  /// The response with the unexpected status, if the server sent one.
  package var response: Response?

  package struct Response: Equatable, Sendable {
    package let url: String
    package let status: Int

    package init(url: String, status: Int) {
      self.url = url
      self.status = status
    }
  }

  package init(_ code: Code, _ message: String, isRetryable: Bool? = nil, mayHaveTakenEffect: Bool = false) {
    self.code = code
    self.message = message
    self.isRetryable = isRetryable
    self.mayHaveTakenEffect = mayHaveTakenEffect
  }
}
