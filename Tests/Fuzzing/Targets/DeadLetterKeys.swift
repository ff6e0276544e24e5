import Batch

/// Fuzzes the identifiers for dead letters (copies of a queue's failed tasks): the name of their log, and the
/// idempotency key that lists the ones to retry. Both must survive a round trip, and a key must list a bounded number
/// of items without duplicates.
func fuzzDeadLetterKeys(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let text = String(decoding: input(start, count), as: UTF8.self)
  if let name = DeadLetterLogName(text) { require(DeadLetterLogName(name.text) == name, "a name has changed") }
  guard let key = DeadLetterKey(text) else { return 0 }
  require(DeadLetterKey(key.text) == key || key.items.isEmpty, "a key has changed")
  require(key.items.count <= DeadLetterKey.maxItems, "a key has too many items")
  require(zip(key.items, key.items.dropFirst()).allSatisfy(<), "the items of a key do not ascend")
  return 0
}
