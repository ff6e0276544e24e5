package import Clockwork

/// Decides how to react to each stop signal (SIGTERM, SIGINT). The first signal requests a drain (a graceful shutdown
/// that lets running work finish), even if the HTTP API has already started one. Signals within `duplicateWindow` of
/// the first are ignored. Any signal after that requests an immediate exit.
package struct StopSignals {
  package enum SignalAction: Equatable { case stop, ignore, exitImmediately }

  /// The window after the first signal in which further signals are ignored as duplicates. If a service manager runs
  /// this process through a supervisor, the process often gets the signal from both of them. The window is shorter than
  /// the time a person takes to press Ctrl-C twice, so a deliberate second signal still counts.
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
