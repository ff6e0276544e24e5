import Clockwork

/// The format of a backup, which is a plain tar archive (POSIX ustar) of a coordinator's data directory, with regular
/// files only. The last member (file in the archive), `checksum`, holds the CRC-32C of all bytes before that member's
/// header.
package enum BackupFormat {
  static let blockBytes = 512
  static let checksumName = "checksum"
  /// The top-level files of the data directory that a backup includes. `term` holds the fencing epoch, and `worked` the
  /// total time that coordinators have run on this data. `secrets`, `peers` and lock files are excluded.
  package static let metadataNames = ["format", "identity", "term", "worked"]
  /// A marker file that makes a coordinator start with its batches paused, even if the archive was extracted with
  /// `tar`.
  package static let markerName = "restored"
  /// A file that exists only in an incomplete backup. It lists the directories that the coordinator could not read, one
  /// per line.
  package static let omittedName = "omitted"

  // Byte ranges of the size, modification time and checksum fields in a tar header.
  private static let sizeField = 124..<136
  private static let timeField = 136..<148
  private static let checksumField = 148..<156

  struct Header: Equatable {
    let name: String
    let size: Int
    /// Unix seconds.
    let time: Int
  }

  /// Whether `name` is the path of a file that a coordinator writes. Accepting only these paths prevents path
  /// traversal.
  static func isMember(_ name: String) -> Bool {
    let parts = name.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    // The only nested files are logs, whose paths look like `batches/<UUID>/tasks.log`.
    guard parts.count == 3 else { return metadataNames.contains(name) || name == markerName || name == omittedName }
    let logs = ["batches": ["tasks.log", "results.log", "ended"], "pools": ["items.log", "uses.log"]]
    return UUIDv7(parts[1])?.text == parts[1] && logs[parts[0]]?.contains(parts[2]) == true
  }

  static func padding(after size: Int) -> Int { (blockBytes - size % blockBytes) % blockBytes }

  static func checksumText(_ checksum: UInt32) -> [UInt8] { Array("crc32c \(checksum)\n".utf8) }

  static func bytes(of header: Header) -> [UInt8] {
    var block = [UInt8](repeating: 0, count: blockBytes)
    func put(_ bytes: some Collection<UInt8>, at offset: Int) {
      block.replaceSubrange(offset..<offset + bytes.count, with: bytes)
    }
    put(header.name.utf8.prefix(100), at: 0)
    // The mode, user ID and group ID.
    for (offset, value) in [(100, 0o600), (108, 0), (116, 0)] { put(field(value, width: 8), at: offset) }
    put(field(header.size, width: sizeField.count), at: sizeField.lowerBound)
    put(field(header.time, width: timeField.count), at: timeField.lowerBound)
    // The checksum field counts as eight spaces while the sum is computed. The type flag "0" (regular file) follows it.
    put("        0".utf8, at: checksumField.lowerBound)
    put("ustar\u{0}00".utf8, at: 257)
    put(field(block.reduce(0) { $0 + Int($1) }, width: checksumField.count - 1), at: checksumField.lowerBound)
    return block
  }

  /// Parses a header block. Returns nil unless the block is byte for byte what `bytes(of:)` writes, which rules out
  /// links, devices and extended names.
  static func header(in block: [UInt8]) -> Header? {
    guard let size = number(block[sizeField]), let time = number(block[timeField]) else { return nil }
    let name = String(decoding: block.prefix(100).prefix { $0 != 0 }, as: UTF8.self)
    let header = Header(name: name, size: size, time: time)
    return bytes(of: header) == block ? header : nil
  }

  /// Encodes a numeric field in octal, or in GNU tar's base 256 if the value does not fit, such as a size of 8 GiB or
  /// more.
  private static func field(_ value: Int, width: Int) -> [UInt8] {
    let digits = Array(String(value, radix: 8).utf8)
    guard digits.count >= width else { return repeatElement(0x30, count: width - 1 - digits.count) + digits + [0] }
    // A first byte of 0x80 marks base 256. The value follows in big-endian order.
    return [0x80] + (0..<width - 1).reversed().map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
  }

  /// Decodes a field that `field(_:width:)` wrote. Of a base-256 field, only the low 7 bytes are read, so that the
  /// value fits in an `Int`.
  private static func number(_ field: ArraySlice<UInt8>) -> Int? {
    guard field.first != 0x80 else { return field.suffix(7).reduce(0) { $0 << 8 | Int($1) } }
    return UInt(String(decoding: field.dropLast(), as: UTF8.self), radix: 8).map { Int($0) }
  }
}
