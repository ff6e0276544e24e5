extension JournalRecord {
  package struct ResultRecord: Sendable {
    package var seq: UInt32
    package var index: UInt32
    package var status: TaskState
    /// The number of the node that gave it; nil for none.
    package var node: UInt16?
    package var attempts: UInt16
    package var durationMicroseconds: UInt64
    /// What becomes of the items that the task took from pools: one record with its result, so that both are certain
    /// together.
    package var itemsEnd: ItemsEnd
    /// The `TaskAdditions` that were new to the batch, as JSON; empty for none. Likewise one record with the result.
    package var additions: ArraySlice<UInt8>
    /// Its line of NDJSON, line break included.
    package var line: ArraySlice<UInt8>

    package init(
      seq: UInt32, index: UInt32, status: TaskState, node: UInt16?, attempts: UInt16, durationMicroseconds: UInt64,
      itemsEnd: ItemsEnd = .used, additions: ArraySlice<UInt8> = [], line: ArraySlice<UInt8>
    ) {
      (self.itemsEnd, self.additions) = (itemsEnd, additions)
      (self.seq, self.index, self.status, self.node) = (seq, index, status, node)
      (self.attempts, self.durationMicroseconds, self.line) = (attempts, durationMicroseconds, line)
    }
  }
}

extension JournalRecord.ResultRecord {
  /// A bit of the status byte.
  private static let hasAdditions: UInt8 = 0x20

  init?(_ reader: inout RecordReader) {
    let (seq, index, status, node) = (reader.uint32(), reader.uint32(), reader.uint8(), reader.uint16())
    let (attempts, duration) = (reader.uint16(), reader.uint64())
    guard let state = TaskState(rawValue: status & 0x1f), state.hasEnded, let items = ItemsEnd(rawValue: status >> 6)
    else { return nil }
    let additions = status & Self.hasAdditions != 0 ? reader.bytes(Int(reader.uint32())) : []
    self.init(
      seq: seq, index: index, status: state, node: node == .max ? nil : node, attempts: attempts,
      durationMicroseconds: duration, itemsEnd: items, additions: additions, line: reader.rest)
  }

  /// - Parameter rest: appends to the line in place, which saves a copy of a long value.
  package func write(into writer: inout RecordWriter, rest: (inout [UInt8]) -> Void = { _ in }) {
    writer.record(.result) {
      var fields = PackedIntegers()
      fields.add(seq as UInt32)
      fields.add(index as UInt32)
      fields.add(status.rawValue | itemsEnd.rawValue << 6 | (additions.isEmpty ? 0 : Self.hasAdditions) as UInt8)
      fields.add(node ?? UInt16.max)
      fields.add(attempts as UInt16)
      fields.add(durationMicroseconds as UInt64)
      fields.append(to: &$0.bytes)
      if !additions.isEmpty {
        $0.uint32(UInt32(additions.count))
        $0.raw(additions)
      }
      $0.raw(line)
      rest(&$0.bytes)
    }
  }
}
