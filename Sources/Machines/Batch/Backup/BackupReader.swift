/// An incremental parser for a backup, which is a tar archive in `BackupFormat`. The input can be split anywhere. The
/// contents are verified only once `finish` returns without throwing.
package struct BackupReader: Sendable {
  package enum Event: Equatable, Sendable {
    /// The start of a member (a file in the archive), with a relative path that stays within the data directory.
    case member(String)
    /// The next bytes of the current member.
    case data(ArraySlice<UInt8>)
  }

  package enum Failure: Error, Equatable, CustomStringConvertible {
    case notABackup
    case corrupt(offset: Int)
    /// The archive contains a file that does not belong in a data directory.
    case foreignMember(offset: Int)
    case wrongChecksum
    case truncated(offset: Int)

    package var description: String {
      switch self {
      case .notABackup: "it is not a backup that `ignareo backup` wrote; if it is compressed, decompress it first"
      case .corrupt(let offset): "it is corrupt: the header at byte \(offset) is invalid"
      case .foreignMember(let offset): "the member at byte \(offset) is not a file of this version's data directory"
      case .wrongChecksum: "it is corrupt: its checksum does not match"
      case .truncated(let offset): "it is truncated after \(offset) bytes"
      }
    }
  }

  private enum State {
    case header
    case data(left: Int, padding: Int)
    case padding(left: Int)
    /// All remaining bytes are known in advance: the contents of the checksum member and the end-of-archive blocks.
    case trailer(expected: ArraySlice<UInt8>)
  }

  private var state = State.header
  /// The bytes of the current header received so far.
  private var block: [UInt8] = []
  /// The CRC-32C of all bytes before `block`.
  private var checksum: UInt32 = 0
  private var byteCount = 0

  package init() {}

  package mutating func read(_ bytes: ArraySlice<UInt8>) throws(Failure) -> [Event] {
    var events: [Event] = []
    var remaining = bytes
    while !remaining.isEmpty {
      switch state {
      case .header:
        block += take(BackupFormat.blockBytes - block.count, of: &remaining)
        if block.count == BackupFormat.blockBytes, let name = try readHeader() { events.append(.member(name)) }
      case .data(let remainingCount, let padding):
        let data = take(remainingCount, of: &remaining)
        updateChecksum(data)
        events.append(.data(data))
        state =
          data.count < remainingCount
          ? .data(left: remainingCount - data.count, padding: padding) : Self.skipping(padding)
      case .padding(let remainingCount):
        let padding = take(remainingCount, of: &remaining)
        updateChecksum(padding)
        state = Self.skipping(remainingCount - padding.count)
      case .trailer(let expected):
        guard expected.starts(with: remaining) else { throw .wrongChecksum }
        state = .trailer(expected: expected.dropFirst(take(remaining.count, of: &remaining).count))
      }
    }
    return events
  }

  package func finish() throws(Failure) {
    if case .trailer(let expected) = state, expected.isEmpty { return }
    throw byteCount < BackupFormat.blockBytes ? .notABackup : .truncated(offset: byteCount)
  }

  /// Parses the complete header in `block`.
  ///
  /// - Returns: the member's name, or nil for the checksum member.
  private mutating func readHeader() throws(Failure) -> String? {
    let bytes = exchange(&block, with: [])
    let offset = byteCount - BackupFormat.blockBytes
    guard let header = BackupFormat.header(in: bytes) else {
      throw offset == 0 ? .notABackup : .corrupt(offset: offset)
    }
    let padding = BackupFormat.padding(after: header.size)
    guard header.name != BackupFormat.checksumName else {
      let text = BackupFormat.checksumText(checksum)
      guard header.size == text.count else { throw .wrongChecksum }
      // A tar archive ends with two blocks of zeros.
      state = .trailer(expected: (text + repeatElement(0, count: padding + 2 * BackupFormat.blockBytes))[...])
      return nil
    }
    guard BackupFormat.isMember(header.name) else { throw .foreignMember(offset: offset) }
    updateChecksum(bytes[...])
    state = header.size == 0 ? .header : .data(left: header.size, padding: padding)
    return header.name
  }

  private static func skipping(_ padding: Int) -> State { padding == 0 ? .header : .padding(left: padding) }

  /// Removes and returns up to `count` leading bytes of `remaining`.
  private mutating func take(_ count: Int, of remaining: inout ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let taken = remaining.prefix(count)
    remaining = remaining.dropFirst(taken.count)
    byteCount += taken.count
    return taken
  }

  private mutating func updateChecksum(_ bytes: ArraySlice<UInt8>) {
    checksum = bytes.withUnsafeBytes { [checksum] in CRC32C.checksum($0, previous: checksum) }
  }
}
