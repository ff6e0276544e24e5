internal import IgnareoClient
internal import JSON

/// The error of a call to a `Cluster`. The error of a task is a `Cluster.TaskError` instead.
public struct ClusterError: Error, Sendable, CustomStringConvertible {
  /// The kind of a failure. A later release may add kinds.
  public struct Kind: Hashable, Sendable, CustomStringConvertible {
    /// The client cannot use an argument, such as an address or a task that JSON cannot represent.
    public static let invalidInput = Kind(description: "invalid_input")
    /// The coordinator or a proxy has responded with an error.
    public static let rejected = Kind(description: "rejected")
    /// No coordinator has served the call within the cluster's `timeout`.
    public static let unreachable = Kind(description: "unreachable")
    /// A batch has results that cannot be read, for example because its journal is corrupt.
    public static let missingResults = Kind(description: "missing_results")

    /// The kind's name.
    public let description: String
  }

  /// The kind of failure.
  public let kind: Kind
  /// The cause, and how to fix it.
  public let description: String
  /// The coordinator's error code, such as `no_batch`, `key_reused` or `full`.
  public private(set) var code: String?
  /// The coordinator's whole error response: a problem document (RFC 9457), with fields such as `status` and `errors`.
  public private(set) var problem: AnyJSON?
  /// Whether the request may have taken effect, although the call has failed. If so, submit the same tasks with
  /// `idempotencyKey`, so that nothing runs twice.
  public private(set) var mayHaveArrived = false
  /// The key of the request, if it was submitting tasks.
  public private(set) var idempotencyKey: String?

  init(_ kind: Kind, _ description: String) {
    self.kind = kind
    self.description = description
  }

  init(_ error: ClientError, in group: CoordinatorGroup, idempotencyKey key: String?) {
    var lines = error.causes
    if error.kind == .bodyNotKept { lines.append("The tasks were too large to keep for another attempt.") }
    if key != nil, error.response?.status == 408 {
      lines.append("The sequence was too slow. Collect its tasks in an array first, or add them to a queue.")
    }
    if let advice = error.advice { lines.append(Self.sentence(for: advice, in: group)) }
    if let key, error.mayHaveArrived {
      lines.append("The tasks may have been accepted: with idempotencyKey: \"\(key)\", nothing runs twice.")
    }
    self.init(Self.kind(of: error), lines.joined(separator: "\n"))
    code = error.code
    problem = error.response.flatMap { try? JSONValue.parse($0.body) }.map(AnyJSON.init)
    mayHaveArrived = error.mayHaveArrived
    idempotencyKey = key
  }

  private static func kind(of error: ClientError) -> Kind {
    switch error.kind {
    case .invalidInput, .bodyFailed: .invalidInput
    case .rejected: .rejected
    case .resultsMissing: .missingResults
    case .notACoordinator, .unavailable, .responseLost, .bodyNotKept, .cutOff, .idleTimeout, .cancelled: .unreachable
    }
  }

  private static func sentence(for advice: ClientError.Advice, in group: CoordinatorGroup) -> String {
    switch advice {
    case .checkAddress:
      "Start a cluster with `ignareo up`, or set its address: Cluster(\"HOST:PORT\") or IGNAREO_COORDINATOR."
    case .provideCA: "Pass the cluster's CA: `ca:` with its file, or `secure:` with the cluster's directory."
    case .checkCertificate: ClientError.Advice.certificateFix
    case .listRedirectTarget(let target):
      "\(ClientError.Advice.redirectRisk) If you trust its target, list it: Cluster(\"\(group.text),\(target)\")"
    }
  }
}
