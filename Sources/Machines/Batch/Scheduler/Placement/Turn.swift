/// A batch's position in a run queue (a queue of tasks that are ready to be sent). The batch that has used the least of
/// its fair share goes first. Ties go to the higher priority, and then to the older batch.
///
/// This is start-time fair queueing (Goyal, Vin, Cheng, 1996).
struct Turn: Comparable, Sendable {
  /// The batch's virtual time: the number of tasks sent, each divided by the weight of its priority.
  let pass: Double
  let priority: Int8
  /// The order in which the batch was registered. Lower is older.
  let order: UInt64
  let batch: BatchID
  let queue: QueueID

  static func < (left: Turn, right: Turn) -> Bool {
    if left.pass != right.pass { return left.pass < right.pass }
    if left.priority != right.priority { return left.priority > right.priority }
    return left.order < right.order
  }

  /// Raising the priority by 10 doubles a batch's share. Priorities range from -100 to 100.
  static func weight(ofPriority priority: Int8) -> Double { weights[Int(priority) + 100] }

  private static let weights: [Double] = SchedulerLimits.priorityRange.map { priority in
    // The constant is the tenth root of 2.
    let step = priority < 0 ? 1 / 1.071_773_462_536_293_1 : 1.071_773_462_536_293_1
    return (0..<abs(priority)).reduce(1.0) { weight, _ in weight * step }
  }
}
