import Clockwork
package import Loop

extension EventLoop {
  private struct ConditionNotMet: Error {}

  /// Lets the loop run until `condition` holds, and throws if that takes half a minute.
  package func yield(until condition: () -> Bool) async throws {
    let deadline = MonotonicClock.now + .seconds(30)
    while !condition() {
      guard MonotonicClock.now < deadline else { throw ConditionNotMet() }
      await yield()
    }
  }
}
