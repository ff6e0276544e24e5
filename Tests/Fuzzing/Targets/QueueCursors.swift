import Batch
import Clockwork

/// Fuzzes the cursors with which consumers read a queue's results. The target appends a valid checksum to the input, as
/// any client could. A valid cursor must serialize to the same text. It must not make the queue read outside its
/// results, loop, or release an unfinished segment (one of the batches that make up the queue) for deletion.
func fuzzQueueCursors(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  let body = String(decoding: bytes, as: UTF8.self)
  _ = QueueCursor(body)
  let text = "\(body).\(String(CRC32C.checksum(bytes[...]), radix: 36))"
  guard var cursor = QueueCursor(text) else { return 0 }
  require(cursor.text == text, "a cursor has two spellings")
  func id(_ number: Int) -> UUIDv7 { UUIDv7(at: Timestamp(milliseconds: 1), random: 0, UInt64(number) << 2) }
  var chain = QueueChain(id: id(1), holdsResults: true, limits: QueueChain.Limits(storageBytes: 1 << 20), generation: 1)
  for number in [2, 3, 5, 6] {
    chain.insert(id(number), number: number)
    chain.publish(number, results: 3)
  }
  for number in [2, 5] { chain.finish(number, QueueChain.End(counts: TaskCounts(), isCancelled: false, bytes: 1)) }
  require(chain.verification(of: cursor).marks.allSatisfy { (1...3).contains($0.seq) }, "a mark has no result")
  var reads = 0
  while let read = try? chain.nextRead(&cursor) {
    reads += 1
    require(reads <= 4 && (0..<3).contains(read.after) && read.through == 3, "a read is outside the results")
    chain.advance(&cursor, in: read, through: read.through, line: [])
  }
  try? chain.acknowledge(cursor, as: "fuzz", at: 0)
  require(Set(chain.release(upTo: 9, at: 1 << 40)).isSubset(of: [id(2), id(5)]), "an unfinished segment is released")
  return 0
}
