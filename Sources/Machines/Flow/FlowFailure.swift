/// Why a flow ended before its end.
package struct FlowFailure: Error, Equatable, Sendable {
  /// The contract's error codes that a flow can end with.
  package enum Code: String, Sendable, CaseIterable {
    case timeout, lost, connect, dns, tls, assertion, rejected, `internal`
    case badArguments = "bad_arguments"
    case httpStatus = "http_status"
    case tooLarge = "too_large"
  }

  package var code: Code
  package var message: String
  /// The step that failed, from the flow's arguments; set by the machine.
  package var pointer = ""
  /// nil: as the code suggests.
  package var isRetryable: Bool?
  /// Of a request that failed: whether it may have been heeded. Of a flow that failed: whether any of its steps may
  /// have had an effect, so that a second run could have it twice.
  package var mayHaveTakenEffect: Bool

  /// `rejected` by this side's own rules about targets.
  package var isForbiddenTarget = false
  /// How long the server wants to be left alone.
  package var retryAfter: Duration?
  /// The unexpected one, where a server gave it.
  package var answer: Answer?

  package struct Answer: Equatable, Sendable {
    package let url: String
    package let status: Int

    package init(url: String, status: Int) { (self.url, self.status) = (url, status) }
  }

  package init(_ code: Code, _ message: String, isRetryable: Bool? = nil, mayHaveTakenEffect: Bool = false) {
    (self.code, self.message) = (code, message)
    (self.isRetryable, self.mayHaveTakenEffect) = (isRetryable, mayHaveTakenEffect)
  }
}
