import Clockwork
import Loop
import Messages

extension DrainWait {
  static let secondSignalWarning = "a second Ctrl-C leaves their outcome unknown"

  /// For example, `waiting for 3 tasks in flight, for 59 s at most (until 2027-01-31T12:00:00.000Z)`.
  var text: String {
    let remaining = Quantity.span(seconds: max(0, WallClock.now.duration(to: until).inSeconds))
    return "waiting for \(Quantity.counted(tasks, "task")) in flight, for \(remaining) at most (until \(until.rfc3339))"
  }
}
