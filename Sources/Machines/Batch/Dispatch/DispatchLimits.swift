import Clockwork

/// How long a coordinator waits for its nodes, in one place.
package enum DispatchLimits {
  /// The backoff between tries to re-attach to a shard whose exchange broke.
  static let firstAttachPause: Duration = .milliseconds(100)
  static let longestAttachPause: Duration = .seconds(2)
  /// The default of `--grace`. A shard of repeatable tasks never waits longer.
  package static let defaultGrace: Duration = .seconds(60)
  /// A try that hangs when the grace period ends may have begun during the outage, so a new one gets this much time.
  static let lastTry: Duration = .seconds(3)
  /// Tries in a row that find nobody listening where the node was: its process is gone, and the shard with it.
  static let attachRefusals = 3
  /// Of a time that a node tells so much surely has passed here: no two clocks go more differently.
  static let clockAgreement = 0.9
  /// How soon a node that did not take a cancellation is asked again, and how often before the exchange is broken off.
  static let cancelRetry: Duration = .milliseconds(500)
  static let cancelRetries = 20
  /// Tasks of a shard that one request cancels: its target stays short.
  package static let indicesCancelled = 200
  /// A coordinator that is started again waits so long for the nodes to say what they hold.
  static let takeoverWait: Duration = .seconds(5)
  /// A node that has left the cluster has so long to end what it runs.
  static let leaveDeadline: Duration = .seconds(60)
}
