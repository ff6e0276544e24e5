package import Messages

extension JournalRecord {
  package struct TaskRecord: Sendable {
    package var index: UInt32
    package var lane: UInt32
    package var attempts: UInt16
    package var isRepeatable: Bool
    /// Its type says whether it is, where a node has it.
    package var followsType: Bool
    /// It could not be made of its items, or a result added an invalid task. It is never sent.
    package var isRefused: Bool
    /// Its bytes have members that no node heeds.
    package var concernsCoordinator: Bool
    package var forbidsHedging: Bool
    package var once: OnceKey?
    /// A JSON string; empty for none.
    package var id: ArraySlice<UInt8>
    package var bytes: ArraySlice<UInt8>

    package init(
      index: UInt32, lane: UInt32, attempts: UInt16, isRepeatable: Bool, followsType: Bool = false,
      isRefused: Bool = false, concernsCoordinator: Bool = false, forbidsHedging: Bool = false, once: OnceKey? = nil,
      id: ArraySlice<UInt8>, bytes: ArraySlice<UInt8>
    ) {
      (self.followsType, self.isRefused, self.concernsCoordinator) = (followsType, isRefused, concernsCoordinator)
      (self.index, self.lane, self.attempts, self.isRepeatable) = (index, lane, attempts, isRepeatable)
      (self.forbidsHedging, self.once, self.id, self.bytes) = (forbidsHedging, once, id, bytes)
    }
  }
}

extension JournalRecord.TaskRecord {
  init(_ reader: inout RecordReader) {
    let (index, lane, attempts, flags) = (reader.uint32(), reader.uint32(), reader.uint16(), reader.uint8())
    let once = flags & 32 != 0 ? OnceKey(hash: reader.uint64()) : nil
    let id = reader.bytes(Int(reader.uint32()))
    self.init(
      index: index, lane: lane, attempts: attempts, isRepeatable: flags & 1 != 0, followsType: flags & 4 != 0,
      isRefused: flags & 2 != 0, concernsCoordinator: flags & 8 != 0, forbidsHedging: flags & 16 != 0, once: once,
      id: id, bytes: reader.rest)
  }

  func write(into writer: inout RecordWriter) {
    writer.record(.task) {
      var fields = PackedIntegers()
      fields.add(index as UInt32)
      fields.add(lane as UInt32)
      fields.add(attempts as UInt16)
      let flags = (isRepeatable ? 1 : 0) | (isRefused ? 2 : 0) | (followsType ? 4 : 0) as UInt8
      let more = (concernsCoordinator ? 8 : 0) | (forbidsHedging ? 16 : 0) | (once == nil ? 0 : 32) as UInt8
      fields.add(flags | more)
      if let once { fields.add(once.hash as UInt64) }
      fields.add(UInt32(id.count))
      fields.append(to: &$0.bytes)
      $0.raw(id)
      $0.raw(bytes)
    }
  }
}
