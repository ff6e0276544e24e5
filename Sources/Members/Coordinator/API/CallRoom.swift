/// What the calls that bring tasks and items hold in memory together, until each of them is whole.
///
/// Guarded by: the loop's thread.
final class CallRoom {
  private let most: Int
  var held = 0

  /// - Parameter memory: what the coordinator is to get along with. One call of the largest size fits in any case.
  init(memory: Int) { most = min(CoordinatorLimits.gatheredBytes, max(CoordinatorLimits.callBytes, memory / 4)) }

  /// Nothing more is read until one of them has ended.
  var isFull: Bool { held > most }
}
