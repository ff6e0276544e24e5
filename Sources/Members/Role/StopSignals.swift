package import Clockwork

/// Interprets repeated stop signals (SIGTERM, SIGINT). The first requests a graceful shutdown (a drain), even if one
/// has already been started through the API. A later one requests an immediate exit.
package struct StopSignals {
  package enum SignalAction: Equatable { case stop, ignore, exitImmediately }

  /// The window after the first signal in which further signals are ignored as duplicates. If a service manager runs
  /// this process through a supervisor, both often send a signal. The window is shorter than the time a person takes to
  /// press Ctrl-C twice.
  static let duplicateWindow = Duration.milliseconds(150)

  /// The time of the first signal.
  private var firstSignalTime: Instant?

  package init() {}

  package mutating func record(at now: Instant) -> SignalAction {
    guard let firstSignalTime else {
      firstSignalTime = now
      return .stop
    }
    return now - firstSignalTime < Self.duplicateWindow ? .ignore : .exitImmediately
  }
}
