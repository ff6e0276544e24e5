/// Encodes the records in the logs of a pool (a collection of input values, called items, from which tasks are built).
extension JournalRecord {
  func writePoolRecord(into writer: inout RecordWriter) {
    switch self {
    case .pool(let manifest): writer.record(.pool) { $0.raw(manifest) }
    case .item(let number, let bytes):
      writer.record(.item) {
        $0.uint32(number)
        $0.raw(bytes)
      }
    case .itemsAccepted(let total, let origin):
      writer.record(.itemsAccepted) {
        $0.uint32(UInt32(total))
        $0.raw(origin)
      }
    case .poolClosed: writer.record(.poolClosed) { _ in }
    case .itemsSettled(let settlements):
      writer.record(.itemsSettled) {
        $0.uint32(UInt32(settlements.count))
        for settlement in settlements { settlement.write(into: &$0) }
      }
    default: preconditionFailure("no record of a pool: \(self)")
    }
  }
}
