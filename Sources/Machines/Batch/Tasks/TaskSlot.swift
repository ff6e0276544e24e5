/// The scheduler's state for one task, packed into 12 bytes.
struct TaskSlot: Sendable {
  /// The value of `link` that means "no task".
  static let none = UInt32.max

  /// The task's lane: the queue that it shares with the batch's other tasks that are scheduled alike.
  let lane: LaneID
  /// The meaning depends on the state. For a queued task, this is the index of the next task in its lane. For a running
  /// task, it holds `stage` and `shardSlot`. In backoff, it holds `waitsUntil`.
  var link = TaskSlot.none
  /// From the lowest bit: `attempts` (10 bits), `attemptsAllowed` (10 bits), `state` (3 bits), and one bit each for
  /// `isRepeatable`, `isHedged`, `hasLosses`, `mayHaveActed`, `wasHedged`, `followsType`, `hasFailed`, `isOverdue` and
  /// `forbidsHedging`.
  private var packed: UInt32

  init(lane: LaneID, attemptsAllowed: UInt16, isRepeatable: Bool, followsType: Bool = false) {
    self.lane = lane
    packed = UInt32(min(attemptsAllowed, UInt16(Self.attemptsMask))) << 10
    if isRepeatable { packed |= Self.repeatableBit }
    if followsType { packed |= Self.followsTypeBit }
  }

  private static let attemptsMask: UInt32 = 1 << 10 - 1
  private static let repeatableBit: UInt32 = 1 << 23
  private static let hedgedBit: UInt32 = 1 << 24
  private static let lossesBit: UInt32 = 1 << 25
  private static let mayHaveActedBit: UInt32 = 1 << 26
  private static let wasHedgedBit: UInt32 = 1 << 27
  private static let followsTypeBit: UInt32 = 1 << 28
  private static let failedBit: UInt32 = 1 << 29
  private static let overdueBit: UInt32 = 1 << 30
  private static let noHedgingBit: UInt32 = 1 << 31

  /// When the backoff ends, in milliseconds after the batch was accepted (at most 49 days). Valid only in backoff.
  var waitsUntil: Int64 {
    get { Int64(link) }
    set { link = UInt32(min(max(0, newValue), Int64(Self.none) - 1)) }
  }

  /// Whether the task is in backoff until exactly `due`, which is clamped in the same way as `waitsUntil`.
  func waits(until due: Int64) -> Bool { state == .backoff && waitsUntil == min(max(0, due), Int64(Self.none) - 1) }

  /// While the task is running, `link` holds `stage` in its top three bits and `shardSlot` in the others.
  private static let stageShift: UInt32 = 29

  /// The slot of the task's shard in the shard table. Valid only while the task is running.
  var shardSlot: UInt32 { link & (1 << Self.stageShift - 1) }

  /// How far the task has progressed on its node. Valid only while the task is running.
  var stage: Stage {
    get { Stage(code: link >> Self.stageShift) }
    set { link = newValue.code << Self.stageShift | shardSlot }
  }

  /// Whether the task's node has reported that the task is still waiting to start.
  var isHeld: Bool { state == .running && stage.holdReason != nil }

  /// Whether an attempt is known to have started, or may have started in a shard that was lost.
  var hasStarted: Bool { attempts > 0 || hasFailed || mayHaveActed || state == .running && stage == .started }

  /// Whether the task is waiting for its first attempt, in the coordinator or on a node. False during a start delay.
  var awaitsFirstAttempt: Bool { (state == .queued || state == .running) && !hasStarted }

  /// Records in `link` that the task is in this shard, at this stage.
  mutating func assign(to shard: ShardID, _ stage: Stage) { link = stage.code << Self.stageShift | shard.slot }

  /// Returns a copy of this new task for appending to an existing batch that was accepted `milliseconds` earlier.
  /// `lane` is the task's lane in that batch.
  func moved(to lane: LaneID, later milliseconds: Int64) -> TaskSlot {
    var slot = TaskSlot(
      lane: lane, attemptsAllowed: attemptsAllowed, isRepeatable: isRepeatable, followsType: followsType)
    slot.state = state
    if state == .backoff { slot.waitsUntil = waitsUntil + milliseconds }
    return slot
  }

  private subscript(flag: UInt32) -> Bool {
    get { packed & flag != 0 }
    set { packed = newValue ? packed | flag : packed & ~flag }
  }

  /// The number of attempts that count against the task's limit. Saturates at 1,023.
  var attempts: UInt16 {
    get { UInt16(packed & Self.attemptsMask) }
    set { packed = packed & ~Self.attemptsMask | min(UInt32(newValue), Self.attemptsMask) }
  }

  var attemptsAllowed: UInt16 { UInt16(packed >> 10 & Self.attemptsMask) }

  var state: TaskState {
    // Only the setter writes these bits, so they always hold a valid state.
    get { TaskState(rawValue: UInt8(packed >> 20 & 7)) ?? .queued }
    set { packed = packed & ~(7 << 20) | UInt32(newValue.rawValue) << 20 }
  }

  /// Whether the task is safe to run more than once.
  var isRepeatable: Bool { self[Self.repeatableBit] }

  /// Whether `isRepeatable` is taken from the task's type, because the submitter did not specify it.
  var followsType: Bool { self[Self.followsTypeBit] }

  /// Sets `isRepeatable` from the task's type. Has no effect unless `followsType` is true.
  mutating func inheritRepeatability(typeIsRepeatable: Bool) {
    if followsType { self[Self.repeatableBit] = typeIsRepeatable }
  }

  /// Whether the task has backed off after a failure, even one that did not count as an attempt.
  var hasFailed: Bool {
    get { self[Self.failedBit] }
    set { self[Self.failedBit] = newValue }
  }

  /// Whether a second copy of the task is running (a hedged request).
  var isHedged: Bool {
    get { self[Self.hedgedBit] }
    set { self[Self.hedgedBit] = newValue }
  }

  /// Whether a second copy has been started during the current attempt.
  var wasHedged: Bool {
    get { self[Self.wasHedgedBit] }
    set { self[Self.wasHedgedBit] = newValue }
  }

  /// Whether a second copy must not be started. This is set if the task's arguments forbid it, or if an attempt has
  /// timed out, since the next one may time out too.
  var forbidsHedging: Bool {
    get { self[Self.noHedgingBit] }
    set { self[Self.noHedgingBit] = newValue }
  }

  /// Whether the task expired or was cancelled while it was on a node. Such a task is not sent again.
  var isOverdue: Bool {
    get { self[Self.overdueBit] }
    set { self[Self.overdueBit] = newValue }
  }

  /// Whether a node has gone down while it had the task. Repeated losses suggest that the task crashes nodes.
  var hasLosses: Bool {
    get { self[Self.lossesBit] }
    set { self[Self.lossesBit] = newValue }
  }

  /// Whether a finished attempt of the task may have had side effects.
  var mayHaveActed: Bool {
    get { self[Self.mayHaveActedBit] }
    set { self[Self.mayHaveActedBit] = newValue }
  }
}
