/// The error of a request to a cluster's coordinators.
///
/// Its causes name no flag and no function. The command and the library each add their own words for `kind` and
/// `advice`.
package struct ClientError: Error, Sendable {
  package enum Kind: Sendable {
    /// An address, a credentials file or the request itself is invalid.
    case invalidInput
    /// The request's body could not be read. `underlying` has the reason.
    case bodyFailed
    /// A coordinator or a proxy responded with an error that another attempt would not fix.
    case rejected
    /// The server responds, but not as a coordinator does.
    case notACoordinator
    /// No coordinator served the request in time.
    case unavailable
    /// The request may have arrived, and must not be sent twice.
    case responseLost
    /// The request needs another attempt, but its body could not be kept.
    case bodyNotKept
    /// A streamed response ended before it was complete.
    case cutOff
    /// A streamed response sent nothing for its idle timeout.
    case idleTimeout
    /// A batch has ended, but some of its results cannot be read.
    case resultsMissing
    case cancelled
  }

  /// What the user can change so that an `unavailable` request succeeds.
  package enum Advice: Equatable, Sendable {
    /// No server has ever responded.
    case checkAddress
    /// The TLS handshake failed, and no CA is configured.
    case provideCA
    /// The TLS handshake failed with the configured CA.
    case checkCertificate
    /// A redirect to this coordinator could expose the token or the tasks, and is followed only if the user lists it.
    case listRedirectTarget(CoordinatorURL)

    package static let certificateFix =
      "Use a host name that its certificate lists (`ignareo certs issue NAME --host HOST` adds one), "
      + "renew an expired certificate, or get the cluster's current authorities.pem."
    package static let redirectRisk = "That redirect was not followed, because it could expose the token or the tasks."
  }

  package static let cancelled = ClientError(.cancelled, "cancelled")

  package let kind: Kind
  /// What went wrong. For a request that no coordinator served, it has an entry for each one that was tried.
  package let causes: [String]
  /// The code of the coordinator's problem document, such as `no_batch`.
  package var code: String?
  /// The response that rejected the request.
  package var response: CoordinatorCall.Response?
  package var advice: Advice?
  package var underlying: (any Error)?
  /// Whether the request may have taken effect, because an attempt whose response was lost may have reached a
  /// coordinator.
  package var mayHaveArrived = false

  init(_ kind: Kind, causes: [String], advice: Advice? = nil) {
    self.kind = kind
    self.causes = causes
    self.advice = advice
  }

  package init(_ kind: Kind, _ cause: String, underlying: (any Error)? = nil) {
    self.init(kind, causes: [cause])
    self.underlying = underlying
  }

  package static func notACoordinator(_ url: CoordinatorURL) -> ClientError {
    ClientError(.notACoordinator, "\(url) responds, but is not a coordinator: check the URL")
  }

  /// Whether the cause is the connection to the cluster, and not the request.
  package var isUnreachable: Bool {
    switch kind {
    case .notACoordinator, .unavailable, .responseLost, .bodyNotKept, .cutOff, .idleTimeout: true
    case .invalidInput, .bodyFailed, .rejected, .resultsMissing, .cancelled: false
    }
  }
}
