import Batch

/// Fuzzes the name of a key log and its pages of idempotency keys. Both must survive a round trip, and the table must
/// find each key of a page, and forget it again.
func fuzzKeyPages(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = Array(input(start, count))
  if let name = KeyLogName(String(decoding: bytes, as: UTF8.self)) {
    require(KeyLogName(name.text) == name, "a name has changed")
  }
  guard let page = KeyPage(bytes[...]) else { return 0 }
  require(page.bytes == bytes, "a page has changed")
  var table = AdditionKeyTable(budget: KeyBudget(memoryBytes: .max, storageBytes: .max), lifetime: 0, seed: 1)
  table.load(page, in: .queue(page.destination))
  require(page.entries.allSatisfy { table.find($0.hash) != nil }, "a key is missing")
  table.remove(.queue(page.destination))
  require(!table.sweep(upTo: 2, at: 0) && table.count == 0, "a key is left")
  return 0
}
