import Batch
import JSON
import Messages

/// Fuzzes the body of a `PATCH` request that changes a batch or queue. A queue's settings must survive a round trip
/// through their journal encoding, and its changed defaults must be valid task fields.
func fuzzBatchChanges(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  guard let value = try? JSONValue.parse(input(start, count)), value.kind == .object,
    let change = try? BatchChange(value)
  else { return 0 }
  let stored = try? BatchChange(JSONValue.parse(change.bytes))
  require(stored?.queue == change.queue, "the journal alters a queue's settings")
  if let defaults = change.queue.defaults(over: nil) {
    require((try? TaskFields(parsing: defaults[...])) != nil, "changed defaults are invalid")
  }
  return 0
}
