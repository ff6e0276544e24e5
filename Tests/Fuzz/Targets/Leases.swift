import Messages

/// Lease messages and batch overrides: whatever parses is unchanged after being written and parsed again.
@c(LLVMFuzzerTestOneInput)
public func fuzz(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  if let message = LeaseMessage(bytes) {
    require(LeaseMessage(message.bytes) == message, "\(message) changes in a round trip")
  }
  if let override = BatchOverride(line: bytes[...]) {
    require(BatchOverride(line: override.line[...]) == override, "\(override) changes in a round trip")
  }
  return 0
}
