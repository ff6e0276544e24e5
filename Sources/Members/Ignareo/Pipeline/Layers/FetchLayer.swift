internal import HTTP
internal import Net

/// Middleware that handles one aspect of an HTTP request, such as cookies or authentication. A layer passes the request
/// to the next layer, and may send additional requests before or after it.
protocol FetchLayer {
  /// - Returns: a response of any status.
  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse
}

extension FetchLayer {
  /// Sends an auxiliary request that was made with `sideRequest(for:)`. The request has its own timeout and does not
  /// count toward the attempt's timeout, so it cannot fail the task's own request.
  ///
  /// - Returns: the response, or the reason why there is none.
  func sendSideRequest(_ side: HTTPClientRequest, into sink: any BodySink, _ context: TaskContext) async throws
    -> (response: HTTPClientResponse?, failure: String?)
  {
    var side = side
    side.timeout = [side.timeout, context.run.timeout, Limits.sideRequestTimeout].compactMap(\.self).min()
    context.run.shared.setTimeoutPaused(true)
    defer { context.run.shared.setTimeoutPaused(false) }
    do { return (try await send(&side, into: sink), nil) } catch let error as HTTPClientError {
      guard context.cancellation == nil else { throw error }
      return (nil, TaskFailure(error)?.message)
    }
  }
}

extension HTTPClientRequest {
  /// Headers that apply only to the original request, and are removed from a side request.
  private static let requestSpecificHeaders = [
    "content-type", "content-encoding", "expect", "idempotency-key", "range", "if-range", "if-match", "if-none-match",
    "if-modified-since", "if-unmodified-since",
  ]

  /// Returns a GET with this request's credentials and connection settings, for a layer's own use.
  ///
  /// - Parameter url: must be within the `CredentialScope` of the request.
  func sideRequest(for url: String) -> HTTPClientRequest {
    var side = self
    side.method = "GET"
    side.url = url
    side.body = .none
    side.redirectToGetVeto = nil
    side.isErrorStatus = nil
    for name in Self.requestSpecificHeaders { side.headers.remove(name) }
    if exchange(&side.hasAutomaticReferrer, with: false) { side.headers.remove(Referrer.fieldName) }
    return side
  }
}
