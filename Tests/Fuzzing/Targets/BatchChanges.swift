import Batch
import JSON
import Messages

/// The body of a `PATCH`: a queue's settings are read back from the journal as they were given, and its changed
/// defaults are valid fields of a task.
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
