import Batch
import JSON

/// Fuzzes the saved state of a job (a resumable run over an input file). Stored rows, job records and retry links must
/// survive a round trip, and applying an amendment to a task must yield valid JSON.
func fuzzJobState(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  if let start, count >= MemoryLayout<StoredRow.Words>.size {
    let words = UnsafeRawPointer(start).loadUnaligned(as: StoredRow.Words.self)
    if let row = StoredRow(words) {
      precondition(row.words.head == words.head && StoredRow(row.words) == row, "a row changed")
    }
  }
  guard let json = try? JSONValue.parse(input(start, count)), json.kind == .object else { return 0 }
  if let record = JobRecord(json) {
    precondition(JobRecord(.object { record.write(into: &$0) }) == record, "a record changed")
  }
  if let link = RetryLink(json) { precondition(RetryLink(link.json) == link && link.overlaps(link), "a link changed") }
  var parts = TaskParts(JobDescription())
  _ = parts.object(.request, of: TaskOutline(json))
  guard let amended = TaskAmendment(json: json["amend"] ?? .null, args: json["amend_args"])?.applied(to: json) else {
    return 0
  }
  precondition((try? JSONValue.parse(amended.bytes, depthLimit: 2 * JSONLimits.depth)) != nil, "not JSON")
  return 0
}
