import Loop
import Net

/// Performs asynchronous operations one at a time, in the order of their arrival.
///
/// Guarded by: the loop's thread.
final class SerialOperations {
  typealias Completion = (Problem?) -> Void

  private let waiters: WaitList
  private var isBusy = false

  init(on loop: EventLoop) { waiters = WaitList(on: loop) }

  /// - Parameters:
  ///   - operation: must either throw, or call its argument once.
  ///   - completion: receives the operation's result, or an error if the operation has waited too long to begin.
  func perform(
    _ operation: @escaping (@escaping Completion) throws(Problem) -> Void, then completion: @escaping Completion
  ) {
    guard !isBusy else {
      return waiters.wait { [self] timeout in timeout.map(completion) ?? perform(operation, then: completion) }
    }
    isBusy = true
    let finish: Completion = { [self] failure in
      isBusy = false
      completion(failure)
      waiters.resumeAll(nil)
    }
    do { try operation(finish) } catch { finish(error) }
  }
}
