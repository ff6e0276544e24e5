package import Gossip
package import HTTP
import Loop
package import Net

/// The startup configuration that both kinds of cluster member share: listen addresses, membership, credentials,
/// logging and shutdown. A node runs tasks (units of work, such as fetching a URL), and a coordinator distributes them
/// to nodes.
package struct ClusterOptions: Sendable {
  package enum LogLevel: String, CaseIterable, Sendable {
    case debug, info, warning, error

    var level: Log.Level {
      switch self {
      case .debug: .debug
      case .info: .info
      case .warning: .warning
      case .error: .error
      }
    }
  }

  package enum LogFormat: String, CaseIterable, Sendable {
    case text, json

    var format: Log.Format { self == .text ? .text : .json }
  }

  package var membership = MembershipOptions()
  /// The listen addresses of the HTTP API and of gossip. Port 0 picks a free port, and nil leaves the choice to
  /// `MemberAddresses`.
  package var http: Authority?
  package var gossip: Authority?
  /// Whether a port may leave loopback without credentials (`--insecure`).
  package var isInsecure = false
  /// Additional host names that browsers may use in the `Host` header.
  package var allowedHosts: [String] = []
  /// The credential files for TLS and tokens. If there are none, the API is unauthenticated.
  package var credentials = CredentialFiles()
  /// The allow and deny rules that restrict where tasks may send requests.
  package var targets = TargetRules()
  package var logLevel = LogLevel.info
  package var logFormat = LogFormat.text
  /// The member's memory budget in bytes.
  package var memory = MachineMemory.bytes / 2
  /// The time that all running work has to finish after SIGTERM. If nil, `defaultDrainTimeout` applies, except to the
  /// tasks of a node that cannot start again elsewhere.
  package var drainTimeout: Duration?
  package static let defaultDrainTimeout = Duration.seconds(30)
  /// The grace period after a node and its coordinator lose contact. For this long, the node keeps running its tasks,
  /// and the coordinator waits for the results of the tasks that are not safe to run twice (non-repeatable tasks).
  package var grace: Duration = .seconds(60)

  package init() {}

  /// Whether both ports have all their credentials.
  var isSecured: Bool { MemberPort.allCases.allSatisfy { missingCredentials(of: $0) == nil } }

  /// Names the flags that `port` still needs to be safe beyond loopback; nil if it has them.
  func missingCredentials(of port: MemberPort) -> String? {
    guard port == .http else { return membership.gossipKeyFile == nil ? "--gossip-key-file" : nil }
    return switch (credentials.certificate != nil, credentials.authenticatesClients) {
    case (true, true): nil
    case (true, false): "--token-file or --tls-client-ca"
    case (false, true): "--tls-cert"
    case (false, false): "--tls-cert, and also --token-file or --tls-client-ca"
    }
  }

  /// The host names by which clients may address this member: its listen, advertised and allowed hosts.
  package var hostNames: [String] {
    [http?.host, membership.advertise, membership.advertisedHTTP?.host].compactMap { $0 } + allowedHosts
  }
}
