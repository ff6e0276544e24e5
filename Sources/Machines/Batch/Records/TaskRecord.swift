package import Messages

extension JournalRecord {
  /// The journal record of one task in a batch's task log.
  package struct TaskRecord: Sendable {
    package var index: UInt32
    /// The number of the `lane` record that holds the task's scheduling properties, which many tasks can share.
    package var lane: UInt32
    /// The maximum number of attempts.
    package var attempts: UInt16
    package var isRepeatable: Bool
    /// Whether `isRepeatable` (safe to run more than once) is instead taken from the task's type, as the nodes define
    /// it.
    package var followsType: Bool
    /// Whether the task is invalid, and so is never sent. Such a task was built from a template or added by a result.
    package var isRefused: Bool
    /// Whether `bytes` has JSON members that only the coordinator uses, and that are removed before sending.
    package var hasCoordinatorFields: Bool
    /// Whether the scheduler must not send a duplicate of the task to another node when the task is slow.
    package var forbidsHedging: Bool
    /// The task's deduplication key.
    package var once: OnceKey?
    /// The scope of the `once` keys of the tasks that this one adds.
    package var scope: OnceScope?
    /// The ID that the client gave the task, as a JSON string. Empty if there is none.
    package var id: ArraySlice<UInt8>
    /// The task as JSON.
    package var bytes: ArraySlice<UInt8>

    package init(
      index: UInt32, lane: UInt32, attempts: UInt16, isRepeatable: Bool, followsType: Bool = false,
      isRefused: Bool = false, hasCoordinatorFields: Bool = false, forbidsHedging: Bool = false, once: OnceKey? = nil,
      scope: OnceScope? = nil, id: ArraySlice<UInt8>, bytes: ArraySlice<UInt8>
    ) {
      self.followsType = followsType
      self.isRefused = isRefused
      self.hasCoordinatorFields = hasCoordinatorFields
      self.index = index
      self.lane = lane
      self.attempts = attempts
      self.isRepeatable = isRepeatable
      self.forbidsHedging = forbidsHedging
      self.once = once
      self.scope = scope
      self.id = id
      self.bytes = bytes
    }
  }
}

extension JournalRecord.TaskRecord {
  init(_ reader: inout RecordReader) {
    let index = reader.uint32()
    let lane = reader.uint32()
    let attempts = reader.uint16()
    let flags = reader.uint8()
    // Flag bits: 1 repeatable, 2 invalid, 4 follows its type, 8 has coordinator fields, 32 has `once`, 64 has
    // `scope`, 128 may be hedged. Format 1 uses 16 for "no hedging", which it does not set for every write.
    let once = flags & 32 != 0 ? OnceKey(hash: reader.uint64()) : nil
    let scope = flags & 64 != 0 ? OnceScope(hash: reader.uint64()) : nil
    let id = reader.bytes(Int(reader.uint32()))
    self.init(
      index: index, lane: lane, attempts: attempts, isRepeatable: flags & 1 != 0, followsType: flags & 4 != 0,
      isRefused: flags & 2 != 0, hasCoordinatorFields: flags & 8 != 0, forbidsHedging: flags & 128 == 0, once: once,
      scope: scope, id: id, bytes: reader.remaining)
  }

  func write(into writer: inout RecordWriter) {
    writer.record(.task) {
      var fields = PackedIntegers()
      fields.add(index as UInt32)
      fields.add(lane as UInt32)
      fields.add(attempts as UInt16)
      let lowFlags = (isRepeatable ? 1 : 0) | (isRefused ? 2 : 0) | (followsType ? 4 : 0) as UInt8
      let highFlags = (hasCoordinatorFields ? 8 : 0) | (forbidsHedging ? 0 : 128) | (once == nil ? 0 : 32) as UInt8
      fields.add(lowFlags | highFlags | (scope == nil ? 0 : 64))
      if let once { fields.add(once.hash as UInt64) }
      if let scope { fields.add(scope.hash as UInt64) }
      fields.add(UInt32(id.count))
      fields.append(to: &$0.bytes)
      $0.raw(id)
      $0.raw(bytes)
    }
  }
}
