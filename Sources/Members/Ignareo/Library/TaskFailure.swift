/// An error that describes why a task failed, and whether the task can safely be retried.
///
/// Throw a `TaskFailure` from a task to choose the error code in the task's result. Any other error is reported with
/// the code `internal`. The library's own operations, such as HTTP requests, also throw this type.
///
/// ```swift
/// do {
///   let page = try await session.get(url).checked()
///   guard page.text.contains("in stock") else {
///     throw TaskFailure(.assertion, "the item is sold out", isRetryable: true)
///   }
/// } catch let failure as TaskFailure where failure.code == .dns {
///   context.log("skipping \(url): \(failure.message)")
/// }
/// ```
public struct TaskFailure: Error, Sendable, Equatable {
  /// The kind of a failure. The raw value appears as `error.code` in the task's result.
  ///
  /// The set of cases is fixed, so you can switch over it exhaustively.
  public enum Code: String, Sendable, CaseIterable {
    /// An attempt, a request or an operation in `TaskContext.withTimeout(_:_:)` timed out.
    case timeout
    /// The connection broke after the request was sent, or the node that ran the attempt was lost.
    case lost
    /// No task type with the requested name is registered.
    case unknownTask = "unknown_task"
    /// The arguments of a task or of a library call are invalid.
    case badArguments = "bad_arguments"
    /// No connection to the server could be established, or the connection failed before the server processed the
    /// request.
    case connect
    /// The host name could not be resolved.
    case dns
    /// The TLS handshake failed, for example because the server's certificate is not trusted.
    case tls
    /// The response had an unexpected status, or a redirect could not be followed.
    case httpStatus = "http_status"
    /// A size limit was exceeded, for example by a response body or by the task's result.
    case tooLarge = "too_large"
    /// A check in the task failed, for example because a response body was not the expected JSON.
    case assertion
    /// The worker process that was running the task exited unexpectedly.
    case workerCrashed = "worker_crashed"
    /// The task or request was refused before it started.
    ///
    /// A request that the node's SSRF protection blocks also has this code, but appears as `forbidden_target` in the
    /// task's result.
    case rejected
    /// Any other failure, including a thrown error that is not a `TaskFailure`.
    case `internal`
  }

  /// The kind of failure.
  public var code: Code
  /// A human-readable description of the cause. For a network failure, it includes the host.
  public var message: String
  /// Whether another attempt may succeed. If `false`, the task is not retried, even if it has attempts left.
  public var isRetryable: Bool
  /// Whether the failed operation may have had a side effect.
  ///
  /// If `false`, the operation certainly had none, so even a task that is not repeatable can be retried.
  public var mayHaveTakenEffect: Bool
  /// For `badArguments`, the JSON Pointer (RFC 6901) of the invalid argument, if known.
  public var pointer: String?
  /// The minimum delay before a retry, such as the one that a server requested with `Retry-After`. If `nil`, only the
  /// usual backoff applies.
  public var retryAfter: Duration?
  /// The URL and status of the HTTP response that is associated with the failure, if they were recorded.
  ///
  /// The built-in `http` task type sets this property for an unexpected status. `Response.checked()` does not set it.
  public var answer: Answer?
  /// Whether the node's SSRF rules blocked the destination. Results report this as `forbidden_target`, but `code` is
  /// `rejected`, because a new case in `Code` would break users' exhaustive switches.
  package var isForbiddenTarget = false
  /// Whether an outage of the target host caused the failure while an adaptive (self-adjusting) limit applied to that
  /// host. The coordinator does not count such an attempt against the task's maximum.
  var isExcused = false
  /// Whether no task of the batch can succeed until an operator intervenes, for example because a disk is full. The
  /// coordinator pauses the batch, and runs the task again after the batch resumes if that is safe.
  var pausesBatch = false
  /// The download directory that failed, if that is the reason for `pausesBatch`. The coordinator tries other nodes
  /// before it pauses the batch.
  var failedStore: String?
  /// Whether the response headers had arrived before the timeout or the connection loss. This can be true even if
  /// `answer` is nil.
  var hadResponse = false
  /// Whether a worker process could not load the program that the client uploaded for the task. The coordinator then
  /// tries other nodes.
  var hasFailedToLoad = false
  /// Whether the server refused the credentials (401, 402 or 403). Such a failure counts toward the batch's
  /// `stop_after` threshold, which stops a batch whose requests keep being denied.
  var isAccessDenied = false
  /// The beginning of the body of the response that `answer` describes.
  var responseText: String?
  /// The bytes of a JSON object with the `traceback` and `exception` that a worker process reported.
  var diagnostics: [UInt8]?

  /// The error code as it appears in a task's result.
  var codeName: String { isForbiddenTarget ? "forbidden_target" : code.rawValue }

  /// The URL and status of an HTTP response that is associated with a failure.
  public struct Answer: Sendable, Equatable {
    /// The URL that returned the response, after any redirects.
    public var url: String
    /// The HTTP status code of the response.
    public var status: Int

    /// Creates a value with the given URL and HTTP status code.
    public init(url: String, status: Int) {
      self.url = url
      self.status = status
    }
  }

  /// Creates a failure.
  ///
  /// - Parameters:
  ///   - code: The kind of failure.
  ///   - message: A human-readable description of the cause.
  ///   - isRetryable: Whether another attempt may succeed. Defaults to `false` for `unknownTask`, `badArguments`,
  ///     `httpStatus`, `tooLarge` and `assertion`, and to `true` for all other codes.
  ///   - mayHaveTakenEffect: Whether the failed operation may have had a side effect. Defaults to `false` for
  ///     `unknownTask`, `badArguments`, `connect`, `dns`, `tls` and `rejected`, and to `true` for all other codes.
  ///   - pointer: The JSON Pointer (RFC 6901) of the invalid argument, for `badArguments`.
  public init(
    _ code: Code, _ message: String, isRetryable: Bool? = nil, mayHaveTakenEffect: Bool? = nil, pointer: String? = nil
  ) {
    self.code = code
    self.message = message
    self.isRetryable = isRetryable ?? code.isRetryable
    self.mayHaveTakenEffect = mayHaveTakenEffect ?? code.mayHaveTakenEffect
    self.pointer = pointer
  }
}

/// The defaults that each code implies for a new `TaskFailure`.
extension TaskFailure.Code {
  fileprivate var isRetryable: Bool {
    switch self {
    case .timeout, .lost, .connect, .dns, .tls, .workerCrashed, .rejected, .internal: true
    case .unknownTask, .badArguments, .httpStatus, .tooLarge, .assertion: false
    }
  }

  fileprivate var mayHaveTakenEffect: Bool {
    switch self {
    case .unknownTask, .badArguments, .connect, .dns, .tls, .rejected: false
    case .timeout, .lost, .httpStatus, .tooLarge, .assertion, .workerCrashed, .internal: true
    }
  }
}

extension TaskFailure: CustomStringConvertible {
  /// The error code as it appears in a task's result, followed by the message, such as
  /// `assertion: the item is sold out`.
  public var description: String { "\(codeName): \(message)" }
}
