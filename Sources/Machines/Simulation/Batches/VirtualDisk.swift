import Batch
import Clockwork

/// A simulated coordinator's disk. Synced bytes survive every fault. Unsynced bytes survive a process crash, but a
/// power loss may drop, truncate or corrupt them.
struct VirtualDisk {
  struct Write {
    let log: LogID
    let offset: Int
    let bytes: [UInt8]
  }

  private struct File {
    var bytes: [UInt8] = []
    /// The length of the durable prefix.
    var synced = 0
  }

  private var files: [LogID: File] = [:]
  var isFull = false
  /// The coordinator's stored identity. Nodes use it to recognize the owner of a shard, even if the coordinator's name
  /// changes.
  var identity: Int?

  /// The IDs of the batches on the disk, oldest first.
  var batches: [UUIDv7] { Set(files.keys.filter { !$0.isOfPool }.map(\.owner)).sorted() }
  /// The IDs of the pools (named lists of task inputs) on the disk, oldest first.
  var pools: [UUIDv7] { Set(files.keys.filter(\.isOfPool).map(\.owner)).sorted() }

  func bytes(of log: LogID) -> [UInt8]? { files[log]?.bytes }

  mutating func write(_ write: Write) {
    var file = files[write.log] ?? File()
    file.synced = min(file.synced, write.offset)
    let end = write.offset + write.bytes.count
    file.bytes = file.bytes.prefix(write.offset) + write.bytes + (end < file.bytes.count ? file.bytes[end...] : [])
    files[write.log] = file
  }

  mutating func sync(_ log: LogID) {
    let end = files[log]?.bytes.count ?? 0
    files[log]?.synced = end
  }

  mutating func truncate(_ log: LogID, at offset: Int) {
    guard var file = files[log], offset < file.bytes.count else { return }
    file.bytes.removeSubrange(offset...)
    file.synced = min(file.synced, offset)
    files[log] = file
  }

  /// Removes all logs of a batch or pool.
  mutating func remove(_ owner: UUIDv7) {
    for kind in LogID.Kind.allCases { files[LogID(owner, kind)] = nil }
  }

  /// Simulates an interrupted group of writes. Each write reaches its file completely, partially or not at all.
  mutating func writePartially(_ group: [Write], using generator: inout SplitMix64) {
    for write in group {
      switch Int.random(in: 0..<3, using: &generator) {
      case 0: break
      case 1: self.write(write)
      default:
        let torn = Int.random(in: 0...write.bytes.count, using: &generator)
        self.write(Write(log: write.log, offset: write.offset, bytes: Array(write.bytes.prefix(torn))))
      }
    }
  }

  /// Simulates a power loss. Unsynced bytes may be lost or corrupted, and whatever remains is durable.
  mutating func losePower(using generator: inout SplitMix64) {
    for log in files.keys.sorted() {
      guard var file = files[log], file.synced < file.bytes.count else { continue }
      corrupt(&file.bytes, from: file.synced, using: &generator)
      file.synced = file.bytes.count
      files[log] = file.bytes.isEmpty ? nil : file
    }
  }

  /// Randomly drops all unsynced bytes, truncates them, flips bits in them, zeroes a range of them, or leaves them
  /// intact.
  private func corrupt(_ bytes: inout [UInt8], from synced: Int, using generator: inout SplitMix64) {
    switch Int.random(in: 0..<6, using: &generator) {
    case 0, 1: bytes.removeSubrange(synced...)
    case 2: bytes.removeSubrange(Int.random(in: synced...bytes.count, using: &generator)...)
    case 3:
      for _ in 0..<Int.random(in: 1...3, using: &generator) {
        bytes[Int.random(in: synced..<bytes.count, using: &generator)] ^=
          1 << UInt8.random(in: 0..<8, using: &generator)
      }
    case 4:
      // A hole of zeros: the file's length was updated, but the page was never written.
      let hole = Int.random(in: synced..<bytes.count, using: &generator)
      for offset in hole..<min(bytes.count, hole + Int.random(in: 1...400, using: &generator)) { bytes[offset] = 0 }
    default: break
    }
  }
}

extension LogID {
  fileprivate var isOfPool: Bool { kind == .items || kind == .uses }
}
