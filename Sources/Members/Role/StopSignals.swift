package import Clockwork

/// Interprets repeated stop signals (SIGTERM, SIGINT). The first requests a drain, which has no effect if the process
/// is already draining on request. A later one requests an immediate exit.
package struct StopSignals {
  package enum SignalAction: Equatable { case stop, ignore, exitImmediately }

  /// The window in which further signals count as duplicates of the first. A service manager and a supervisor under it
  /// often both send one. The window is shorter than the time a person takes to press Ctrl-C twice.
  static let duplicateWindow = Duration.milliseconds(150)

  private var first: Instant?

  package init() {}

  package mutating func record(at now: Instant) -> SignalAction {
    guard let first else {
      first = now
      return .stop
    }
    return now - first < Self.duplicateWindow ? .ignore : .exitImmediately
  }
}
