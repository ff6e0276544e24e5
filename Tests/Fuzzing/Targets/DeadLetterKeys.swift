import Batch

/// The name of a dead letter log, or the key of a retry: either is read again as it is written, and a key names a
/// bounded number of items, each once.
func fuzzDeadLetterKeys(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let text = String(decoding: input(start, count), as: UTF8.self)
  if let name = DeadLetterLogName(text) { require(DeadLetterLogName(name.text) == name, "a name has changed") }
  guard let key = DeadLetterKey(text) else { return 0 }
  require(DeadLetterKey(key.text) == key || key.items.isEmpty, "a key has changed")
  require(key.items.count <= DeadLetterKey.mostItems, "a key has too many items")
  require(zip(key.items, key.items.dropFirst()).allSatisfy(<), "the items of a key do not ascend")
  return 0
}
