/// Writes a backup, which is a tar archive in `BackupFormat`, incrementally into a buffer that the caller drains with
/// `takeOutput`.
package struct BackupWriter: Sendable {
  private let time: Int
  private var output: [UInt8] = []
  private var checksum: UInt32 = 0
  /// The number of zero bytes to write after the current member (file in the archive) to fill its last block.
  private var padding = 0
  /// The number of bytes of the current member that have not been appended yet.
  package private(set) var missingBytes = 0

  /// - Parameter time: the modification time of all members, in Unix seconds.
  package init(time: Int) { self.time = max(0, time) }

  package var pendingBytes: Int { output.count }

  package mutating func beginMember(_ name: String, size: Int) {
    precondition(missingBytes == 0, "\(name) begins while \(missingBytes) bytes of the last member are missing")
    emit(BackupFormat.bytes(of: BackupFormat.Header(name: name, size: size, time: time)))
    missingBytes = size
    padding = BackupFormat.padding(after: size)
  }

  package mutating func append(_ bytes: [UInt8]) {
    precondition(bytes.count <= missingBytes, "\(bytes.count) bytes for a member that lacks \(missingBytes)")
    emit(bytes)
    missingBytes -= bytes.count
    if missingBytes == 0 { emit([UInt8](repeating: 0, count: exchange(&padding, with: 0))) }
  }

  package mutating func addMember(_ name: String, _ bytes: [UInt8]) {
    beginMember(name, size: bytes.count)
    append(bytes)
  }

  package mutating func finish() {
    addMember(BackupFormat.checksumName, BackupFormat.checksumText(checksum))
    // A tar archive ends with two blocks of zeros.
    emit([UInt8](repeating: 0, count: 2 * BackupFormat.blockBytes))
  }

  /// Removes and returns the bytes written since the last call.
  package mutating func takeOutput() -> [UInt8] { exchange(&output, with: []) }

  private mutating func emit(_ bytes: [UInt8]) {
    checksum = bytes.withUnsafeBytes { [checksum] in CRC32C.checksum($0, previous: checksum) }
    output += bytes
  }
}
