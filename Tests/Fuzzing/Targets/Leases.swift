import Messages

/// Fuzzes the parsers of lease messages, batch overrides and claim records (which name the coordinator process that a
/// node accepts requests from). Every parsed value must survive a round trip.
func fuzzLeases(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  if let message = LeaseMessage(bytes) {
    require(LeaseMessage(message.bytes) == message, "\(message) changes in a round trip")
  }
  if let override = BatchOverride(line: bytes[...]) {
    require(BatchOverride(line: override.line[...]) == override, "\(override) changes in a round trip")
  }
  if let record = ClaimRecord(bytes) {
    require(ClaimRecord(record.bytes) == record, "\(record) changes in a round trip")
  }
  return 0
}
