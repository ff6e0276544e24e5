extension JournalRecord {
  /// The journal record of a task's final result.
  package struct ResultRecord: Sendable {
    /// The result's sequence number in its batch, counting from 1.
    package var seq: UInt32
    /// The task's index in its batch.
    package var index: UInt32
    package var status: TaskState
    /// The number that the log assigned to the node that produced the result. Nil if no node did.
    package var node: UInt16?
    package var attempts: UInt16
    package var durationMicroseconds: UInt64
    /// What happens to the pool items (input values) that the task was built from. It is part of this record so that it
    /// is committed atomically with the result.
    package var itemOutcome: ItemOutcome
    /// The child tasks and other `TaskAdditions` that the result adds to its batch, as JSON, or empty if there are
    /// none. They are also committed atomically with the result.
    package var additions: ArraySlice<UInt8>
    /// The result as a line of NDJSON, including the line break.
    package var line: ArraySlice<UInt8>

    package init(
      seq: UInt32, index: UInt32, status: TaskState, node: UInt16?, attempts: UInt16, durationMicroseconds: UInt64,
      itemOutcome: ItemOutcome = .used, additions: ArraySlice<UInt8> = [], line: ArraySlice<UInt8>
    ) {
      self.itemOutcome = itemOutcome
      self.additions = additions
      self.seq = seq
      self.index = index
      self.status = status
      self.node = node
      self.attempts = attempts
      self.durationMicroseconds = durationMicroseconds
      self.line = line
    }
  }
}

extension JournalRecord.ResultRecord {
  /// The flag in the status byte that marks a record with additions. The low five bits hold the `TaskState`, and the
  /// top two bits hold the `ItemOutcome`.
  private static let additionsFlag: UInt8 = 0x20

  init?(_ reader: inout RecordReader) {
    let seq = reader.uint32()
    let index = reader.uint32()
    let status = reader.uint8()
    let node = reader.uint16()
    let attempts = reader.uint16()
    let duration = reader.uint64()
    guard let state = TaskState(rawValue: status & 0x1f), state.hasEnded, let items = ItemOutcome(rawValue: status >> 6)
    else { return nil }
    let additions = status & Self.additionsFlag != 0 ? reader.bytes(Int(reader.uint32())) : []
    self.init(
      seq: seq, index: index, status: state, node: node == .max ? nil : node, attempts: attempts,
      durationMicroseconds: duration, itemOutcome: items, additions: additions, line: reader.remaining)
  }

  /// - Parameter appendRemainder: appends the remainder of the line directly to the output, which avoids copying a long
  ///   value.
  package func write(into writer: inout RecordWriter, appendRemainder: (inout [UInt8]) -> Void = { _ in }) {
    writer.record(.result) {
      var fields = PackedIntegers()
      fields.add(seq as UInt32)
      fields.add(index as UInt32)
      fields.add(status.rawValue | itemOutcome.rawValue << 6 | (additions.isEmpty ? 0 : Self.additionsFlag) as UInt8)
      fields.add(node ?? UInt16.max)
      fields.add(attempts as UInt16)
      fields.add(durationMicroseconds as UInt64)
      fields.append(to: &$0.bytes)
      if !additions.isEmpty {
        $0.uint32(UInt32(additions.count))
        $0.raw(additions)
      }
      $0.raw(line)
      appendRemainder(&$0.bytes)
    }
  }
}
