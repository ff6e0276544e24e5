import Batch

extension EndedBatch {
  /// Encodes the state of a batch's completion webhook as a record for the batch's `ended` log.
  static func record(_ callback: CallbackState) -> [UInt8] {
    var record = RecordWriter()
    JournalRecord.called(callback.bytes[...]).write(into: &record)
    return record.bytes
  }
}
