/// One task in the scheduler: 12 bytes.
struct TaskSlot: Sendable {
  static let none = UInt32.max

  let lane: LaneID
  /// While queued the next task of its lane; while running its stage and its shard's slot; in backoff the end of it.
  var link = TaskSlot.none
  /// From the lowest bit: attempts (10), attempts allowed (10), state (3), repeatable (1), hedged (1), with losses
  /// (1), may have acted (1), copied (1), as repeatable as its type (1), backed off (1), past its deadline (1),
  /// never hedged (1).
  private var packed: UInt32

  init(lane: LaneID, attemptsAllowed: UInt16, isRepeatable: Bool, followsType: Bool = false) {
    self.lane = lane
    packed = UInt32(min(attemptsAllowed, UInt16(Self.attemptsMask))) << 10
    if isRepeatable { packed |= Self.repeatableBit }
    if followsType { packed |= Self.typeBit }
  }

  private static let attemptsMask: UInt32 = 1 << 10 - 1
  private static let repeatableBit: UInt32 = 1 << 23
  private static let hedgedBit: UInt32 = 1 << 24
  private static let lossesBit: UInt32 = 1 << 25
  private static let actedBit: UInt32 = 1 << 26
  private static let copiedBit: UInt32 = 1 << 27
  private static let typeBit: UInt32 = 1 << 28
  private static let failedBit: UInt32 = 1 << 29
  private static let overdueBit: UInt32 = 1 << 30
  private static let noHedgingBit: UInt32 = 1 << 31

  /// In backoff, the end of it: milliseconds after its batch's acceptance, 49 days at most.
  var waitsUntil: Int64 {
    get { Int64(link) }
    set { link = UInt32(min(max(0, newValue), Int64(Self.none) - 1)) }
  }

  func waits(until due: Int64) -> Bool { state == .backoff && waitsUntil == min(max(0, due), Int64(Self.none) - 1) }

  private static let stageShift: UInt32 = 29

  /// While running.
  var shardSlot: UInt32 { link & (1 << Self.stageShift - 1) }

  /// While running.
  var stage: Stage {
    get { Stage(code: link >> Self.stageShift) }
    set { link = newValue.code << Self.stageShift | shardSlot }
  }

  /// Whether its node has reported that it has not started.
  var isHeld: Bool { state == .running && stage.holdReason != nil }

  /// Whether an attempt is known to have started, or may have in a shard that was lost.
  var hasStarted: Bool { attempts > 0 || hasFailed || mayHaveActed || state == .running && stage == .started }

  /// Here or on a node, and not during a delay.
  var awaitsFirstAttempt: Bool { (state == .queued || state == .running) && !hasStarted }

  mutating func assign(to shard: ShardID, _ stage: Stage) { link = stage.code << Self.stageShift | shard.slot }

  /// The same task in an open batch that was accepted so much earlier.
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

  /// Attempts that count; more than can be written down stay at the most that can.
  var attempts: UInt16 {
    get { UInt16(packed & Self.attemptsMask) }
    set { packed = packed & ~Self.attemptsMask | min(UInt32(newValue), Self.attemptsMask) }
  }

  var attemptsAllowed: UInt16 { UInt16(packed >> 10 & Self.attemptsMask) }

  var state: TaskState {
    // The setter alone writes these bits, and all eight patterns but one are states.
    get { TaskState(rawValue: UInt8(packed >> 20 & 7)) ?? .queued }
    set { packed = packed & ~(7 << 20) | UInt32(newValue.rawValue) << 20 }
  }

  var isRepeatable: Bool { self[Self.repeatableBit] }

  /// Whether its type says if it is repeatable.
  var followsType: Bool { self[Self.typeBit] }

  /// Has no effect on a task whose submitter said whether it is repeatable.
  mutating func follow(typeIsRepeatable: Bool) { if followsType { self[Self.repeatableBit] = typeIsRepeatable } }

  /// Whether it has backed off after a failure, which need not have counted as an attempt.
  var hasFailed: Bool {
    get { self[Self.failedBit] }
    set { self[Self.failedBit] = newValue }
  }

  /// Whether a second copy of it runs.
  var isHedged: Bool {
    get { self[Self.hedgedBit] }
    set { self[Self.hedgedBit] = newValue }
  }

  /// Whether its present attempt has had a second copy.
  var wasCopied: Bool {
    get { self[Self.copiedBit] }
    set { self[Self.copiedBit] = newValue }
  }

  /// Its arguments say so, or an attempt has timed out and the next one may, too.
  var forbidsHedging: Bool {
    get { self[Self.noHedgingBit] }
    set { self[Self.noHedgingBit] = newValue }
  }

  /// Whether its deadline or its cancellation has come while a node had it: it does not go out again.
  var isOverdue: Bool {
    get { self[Self.overdueBit] }
    set { self[Self.overdueBit] = newValue }
  }

  /// Whether a node went down under it.
  var hasLosses: Bool {
    get { self[Self.lossesBit] }
    set { self[Self.lossesBit] = newValue }
  }

  /// Whether an attempt of it that has ended may have taken effect.
  var mayHaveActed: Bool {
    get { self[Self.actedBit] }
    set { self[Self.actedBit] = newValue }
  }
}
