package import Gossip
package import HTTP
import Loop
package import Net

/// What every member is told at its start, whatever its role: where it listens, whom it joins, how it ends.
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

  package var membership: MembershipOptions
  /// Where the HTTP API listens; port 0 picks a free one.
  package var http: Authority
  /// Names by which browsers may ask it, besides its own.
  package var allowedHosts: [String] = []
  /// What locks it; none: it is open to whoever reaches it.
  package var locks = LockFiles()
  /// Where the requests of tasks may go.
  package var targets = TargetRules()
  package var logLevel = LogLevel.info
  package var logFormat = LogFormat.text
  /// Bytes that the member is to get along with.
  package var memory = MachineMemory.bytes / 2
  /// How long running work may take to finish after SIGTERM.
  package var drainTimeout: Duration = .seconds(30)
  /// How long a coordinator waits for an unreachable node's non-repeatable tasks, and a node runs tasks without their
  /// coordinator.
  package var grace: Duration = .seconds(60)

  /// The contract's defaults for a role.
  package init(role: MemberRole) {
    membership = MembershipOptions(role: role)
    http = Authority(host: "127.0.0.1", port: role == .node ? 55568 : 55555)
  }

  /// The hosts of its flags by which it is called.
  package var ownNames: [String] {
    [http.host, membership.advertise, membership.advertisedHTTP?.host].compactMap { $0 } + allowedHosts
  }
}
