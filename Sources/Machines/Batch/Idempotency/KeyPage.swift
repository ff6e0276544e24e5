package import Clockwork

/// Up to 256 idempotency keys in order of arrival, whose additions went to the same batch or pool. Keys are stored and
/// forgotten by the page, so that a key needs neither a time nor a batch ID of its own.
///
/// A page is one item of a key log. Its little-endian fields are the destination (16 bytes) and the time (8), and then
/// for each key the hash (16), the fingerprint (8) and the first index (4). Only queues have key logs, and a queue
/// drops no duplicates, so their number is not stored.
package struct KeyPage: Sendable, Equatable {
  package static let capacity = 256
  private static let headerBytes = 24
  package static let entryBytes = 28

  /// The batch or pool that accepted the additions. For a queue, that is a segment.
  package let destination: UUIDv7
  /// When the newest key arrived, in milliseconds of the coordinators' uptime.
  package var time: Int64
  package internal(set) var entries: [KeyEntry] = []

  init(destination: UUIDv7, time: Int64) {
    self.destination = destination
    self.time = time
  }

  package init?(_ bytes: ArraySlice<UInt8>) {
    let (count, rest) = (bytes.count - Self.headerBytes).quotientAndRemainder(dividingBy: Self.entryBytes)
    var reader = RecordReader(bytes)
    guard (1...Self.capacity).contains(count), rest == 0, let id = UUIDv7(high: reader.uint64(), low: reader.uint64())
    else { return nil }
    destination = id
    time = Int64(bitPattern: reader.uint64())
    entries = (0..<count).map { _ in
      KeyEntry(
        KeyEntry.Hash(high: reader.uint64(), low: reader.uint64()), fingerprint: reader.uint64(),
        receipt: TaskReceipt(first: Int(reader.uint32()), duplicates: 0))
    }
  }

  package var bytes: [UInt8] {
    var writer = RecordWriter()
    writer.bytes.reserveCapacity(Self.headerBytes + entries.count * Self.entryBytes)
    for word in [destination.high, destination.low, UInt64(bitPattern: time)] { writer.uint64(word) }
    for entry in entries {
      var fields = PackedIntegers()
      fields.add(entry.hash.high)
      fields.add(entry.hash.low)
      fields.add(entry.fingerprint)
      fields.add(entry.firstIndex)
      fields.append(to: &writer.bytes)
    }
    return writer.bytes
  }
}
