internal import Clockwork
internal import HTTP
internal import Loop
internal import Net

/// Sends the requests of an S3 store from one event loop. Retries transient errors with backoff, and converts other
/// errors into task failures that suggest a fix where possible.
struct S3Client: Sendable {
  /// Includes 200, because S3 reports an error in the body of a 200 response if the error occurs after the status was
  /// sent.
  private static let transientStatuses: Set = [200, 408, 429, 500, 502, 503, 504]
  private static let transientCodes: Set = ["SlowDown", "InternalError", "RequestTimeout", "BadDigest"]
  private static let credentialCodes: Set = [
    "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken", "TokenRefreshRequired",
  ]

  let store: S3Store
  let runner: LoopRunner

  /// Signs and sends a request, with retries.
  ///
  /// - Parameters:
  ///   - tolerated: error statuses that the caller handles.
  ///   - element: an XML element that a successful response must contain. A response without it is truncated, so the
  ///     request is retried.
  ///   - beforeRetry: called before each retry. It throws if the request must not be sent again.
  func send(
    _ request: S3Store.Request, tolerating tolerated: Set<Int> = [], requiring element: String? = nil,
    beforeRetry: () async throws -> Void = {}
  ) async throws -> HTTPClientResponse {
    var hasReloaded = false
    var rejected: SignatureV4.Credentials?
    var tries = 0
    while true {
      tries += 1
      let credentials = try await credentials(replacing: rejected.take())
      if tries > 1 { try await beforeRetry() }
      let (signed, region) = store.signed(request, with: credentials)
      let failure: TaskFailure
      do throws(HTTPClientError) {
        let response = try await store.transport.fetch(signed).get()
        // The body of a successful GET is the object's content, even if it looks like an error document.
        if request.method == "GET", response.status / 100 == 2 { return response }
        let document = S3Document(response.body)
        let code = document.errorCode
        if response.status / 100 == 2, code == nil, element.map({ document[$0] != nil }) ?? true { return response }
        // If the response shows that the bucket is in another region, switch to that region and retry.
        let bucketRegion = response.headers["x-amz-bucket-region"] ?? document["Region"] ?? region
        if tries < StoreLimits.maxS3Tries, store.adopt(region: bucketRegion, insteadOf: region) { continue }
        failure = self.failure(status: response.status, code: code ?? "", request)
        // A transient error on a write is retried even if the caller tolerates its status.
        if tolerated.contains(response.status), !request.isWrite || !failure.isRetryable { return response }
        // Reload the credentials once after an error that needs an operator (`pausesBatch`), such as rejected
        // credentials. A 400 for HEAD counts too, because it may mean an expired token and has no body with an error
        // code.
        if failure.pausesBatch || request.method == "HEAD" && response.status == 400,
          !exchange(&hasReloaded, with: true)
        {
          rejected = credentials
          continue
        }
      } catch {
        try Task.checkCancellation()
        try await backOff(after: tries, orThrow: self.failure(error))
        continue
      }
      guard failure.isRetryable, !failure.pausesBatch else { throw failure }
      try await backOff(after: tries, orThrow: failure)
    }
  }

  /// Sends a cleanup request, even if the calling task is cancelled. Retries until `deadline`, and ignores the
  /// outcome.
  func sendCleanup(_ request: S3Store.Request, until deadline: Instant) async {
    let sending = runner.loop.start { _ in _ = try? await send(request) }
    let timer = runner.loop.schedule(at: deadline) { sending.cancel() }
    await sending.value
    timer.cancel()
  }

  /// Returns the AWS credentials to sign with. Passing the credentials that S3 `rejected` asks for a reload.
  private func credentials(replacing rejected: SignatureV4.Credentials?) async throws -> SignatureV4.Credentials {
    do { return try await store.credentials.credentials(replacing: rejected) } catch let error as StoreSetupError {
      throw TaskFailure.storeFailure("cannot write to \(store.location): \(error.message)")
    }
  }

  private func backOff(after tries: Int, orThrow failure: TaskFailure) async throws {
    guard tries < StoreLimits.maxS3Tries else { throw failure }
    try await runner.loop.sleep(for: StoreLimits.s3Backoff.pause(afterFailures: tries, using: &runner.generator))
  }

  private func failure(_ error: HTTPClientError) -> TaskFailure {
    let cause = "cannot write to \(store.location): \(error.message)"
    guard error.code == .dns || error.code == .connect || error.code == .tls else {
      return TaskFailure(.internal, cause)
    }
    return .storeFailure("\(cause); check AWS_ENDPOINT_URL, AWS_REGION and AWS_CA_BUNDLE on the node")
  }

  func failure(status: Int, code: String, _ request: S3Store.Request) -> TaskFailure {
    let cause =
      "cannot write '\(request.key)' to \(store.location): S3 responded \(status)\(code.isEmpty ? "" : " ")\(code)"
    let fix: String? =
      switch (status, code) {
      case (_, "NoSuchBucket"): "create the bucket"
      case (_, "RequestTimeTooSkewed"): "set the node's clock"
      case _ where status == 507 || code.contains("Quota"): "free some space in the bucket"
      case (403, _) where request.method == "HEAD":
        "without conditional writes, the node's AWS credentials must be valid and allow s3:GetObject and s3:ListBucket"
      case _ where status == 401 || status == 403 || Self.credentialCodes.contains(code):
        "check the node's AWS credentials, and that they allow s3:PutObject and s3:GetObject"
      case (300..<400, _), (_, "AuthorizationHeaderMalformed"): "check AWS_REGION and AWS_ENDPOINT_URL on the node"
      default: nil
      }
    if let fix { return .storeFailure("\(cause); \(fix)") }
    let isTransient = Self.transientStatuses.contains(status) || Self.transientCodes.contains(code)
    return TaskFailure(.internal, cause, isRetryable: isTransient)
  }
}
