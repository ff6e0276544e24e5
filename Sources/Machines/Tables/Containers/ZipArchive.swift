/// The central directory of a zip archive that is held in memory (PKWARE APPNOTE 6.3), including zip64.
///
/// Sizes and checksums come from the central directory alone, so entries with data descriptors need no special case.
package struct ZipArchive: Sendable {
  package struct Entry: Sendable {
    package let name: String
    /// The general purpose bit flags. Bit 0 marks an encrypted entry.
    let flags: Int
    /// The compression method: 0 for stored, 8 for deflate.
    let method: Int
    let crc: UInt32
    let compressedSize: Int
    /// The decompressed size in bytes.
    package let size: Int
    /// The offset in the archive of the local header, which precedes the entry's data.
    let headerOffset: Int
  }

  package let entries: [Entry]
  private let bytes: [UInt8]
  private let entryLimit: Int

  /// Whether the bytes start with a zip signature. The second signature is that of an empty archive.
  package static func hasSignature(_ head: [UInt8]) -> Bool {
    head.starts(with: [0x50, 0x4b, 3, 4]) || head.starts(with: [0x50, 0x4b, 5, 6])
  }

  /// - Parameter entryLimit: the maximum decompressed size of any entry, in bytes.
  package init(_ bytes: [UInt8], entryLimit: Int = .max) throws(TableError) {
    self.bytes = bytes
    self.entryLimit = entryLimit
    var (count, offset) = try Self.directory(in: bytes)
    guard count <= TableLimits.maxArchiveEntries else {
      throw TableError(.content, "the zip archive has \(count) entries; the limit is \(TableLimits.maxArchiveEntries)")
    }
    var entries: [Entry] = []
    for _ in 0..<count { entries.append(try Self.entry(in: bytes, at: &offset)) }
    self.entries = entries
  }

  /// Names in Office documents are case-insensitive.
  func entry(named name: String) -> Entry? {
    let name = name.lowercased()
    return entries.first { $0.name.lowercased() == name }
  }

  /// - Parameter limit: the maximum decompressed size of the entry, in bytes.
  package func reader(of entry: Entry, limit: Int = TableLimits.maxDecompressedBytes) throws(TableError)
    -> ZipEntryReader
  {
    let name = TableError.quoted(entry.name.utf8)
    guard entry.flags & 1 == 0 else {
      throw TableError(.content, "\(name) in the zip archive is encrypted: extract it with its password first")
    }
    guard entry.method == 0 || entry.method == 8 else {
      throw TableError(
        .content,
        "\(name) in the zip archive uses compression method \(entry.method), and only stored and deflate are "
          + "supported: extract it first")
    }
    let limit = min(limit, entryLimit)
    guard entry.size <= limit else {
      throw TableError(.content, "\(name) has \(entry.size) bytes when decompressed; the limit is \(limit >> 20) MiB")
    }
    let header = Record(bytes: bytes, start: entry.headerOffset)
    guard try header.integer(0, 4) == 0x0403_4b50 else { throw Self.corrupt("a local header is missing") }
    // The data follows the local header's 30 fixed bytes, its file name and its extra field.
    let start = try 30 + header.integer(26, 2) + header.integer(28, 2)
    return ZipEntryReader(entry, data: try header.slice(start, entry.compressedSize))
  }

  static func corrupt(_ cause: String) -> TableError {
    TableError(.content, "the zip archive is corrupt or incomplete: \(cause)")
  }

  /// Returns the central directory's entry count and offset, as given by the end of central directory record.
  private static func directory(in bytes: [UInt8]) throws(TableError) -> (count: Int, offset: Int) {
    // Search backward, because a comment of up to 64 KiB follows the 22-byte end record. The comment's length is at
    // offset 20.
    let start = stride(from: bytes.count - 22, through: max(0, bytes.count - 22 - 0xffff), by: -1).first {
      bytes[$0] == 0x50 && bytes[$0...].starts(with: [0x50, 0x4b, 5, 6])
        && $0 + 22 + Int(bytes[$0 + 20]) + Int(bytes[$0 + 21]) << 8 <= bytes.count
    }
    guard let start else { throw corrupt("it has no central directory") }
    // In a zip64 archive, a 20-byte locator precedes the end record and points to the zip64 end record.
    let locator = Record(bytes: bytes, start: start - 20)
    if start >= 20, try locator.integer(0, 4) == 0x0706_4b50 {
      let end = Record(bytes: bytes, start: try locator.integer(8, 8))
      guard try end.integer(0, 4) == 0x0606_4b50 else { throw corrupt("its zip64 end record is missing") }
      return (try end.integer(32, 8), try end.integer(48, 8))
    }
    let end = Record(bytes: bytes, start: start)
    guard try end.integer(4, 2) == 0 else { throw corrupt("it is one part of a split archive") }
    return (try end.integer(10, 2), try end.integer(16, 4))
  }

  /// Parses the central directory record at `offset`, and advances `offset` past it. The record has 46 fixed bytes,
  /// then the name, the extra fields and a comment, whose lengths are at offsets 28, 30 and 32.
  private static func entry(in bytes: [UInt8], at offset: inout Int) throws(TableError) -> Entry {
    let record = Record(bytes: bytes, start: offset)
    guard try record.integer(0, 4) == 0x0201_4b50 else { throw corrupt("a directory entry is missing") }
    let nameLength = try record.integer(28, 2)
    let extraLength = try record.integer(30, 2)
    // The size, compressed size and header offset, in the order of the zip64 extra field. That field holds only the
    // values that overflow 32 bits.
    var values = [try record.integer(24, 4), try record.integer(20, 4), try record.integer(42, 4)]
    var extra = 46 + nameLength
    let end = extra + extraLength
    // Each extra field begins with a 2-byte id and a 2-byte length. The zip64 field has the id 1.
    while extra + 4 <= end {
      if try record.integer(extra, 2) == 1 {
        var field = extra + 4
        for index in values.indices where values[index] == 0xffff_ffff {
          values[index] = try record.integer(field, 8)
          field += 8
        }
      }
      extra += try 4 + record.integer(extra + 2, 2)
    }
    offset += try end + record.integer(32, 2)
    // Some Windows programs separate directories with backslashes.
    let name = try record.slice(46, nameLength).map { $0 == UInt8(ascii: "\\") ? UInt8(ascii: "/") : $0 }
    return Entry(
      name: String(decoding: name, as: UTF8.self), flags: try record.integer(8, 2), method: try record.integer(10, 2),
      crc: UInt32(try record.integer(16, 4)), compressedSize: values[1], size: values[0], headerOffset: values[2])
  }

  /// Bounds-checked access to the little-endian fields of one record.
  private struct Record {
    let bytes: [UInt8]
    let start: Int

    func slice(_ offset: Int, _ count: Int) throws(TableError) -> ArraySlice<UInt8> {
      guard start >= 0, start + offset + count <= bytes.count else { throw corrupt("a record lies beyond its end") }
      return bytes[(start + offset)..<(start + offset + count)]
    }

    /// Reads an integer of `count` bytes. It must be below 2^60, so that adding a few such values cannot overflow.
    func integer(_ offset: Int, _ count: Int) throws(TableError) -> Int {
      let value = try slice(offset, count).reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
      guard value < 1 << 60 else { throw corrupt("a size or offset is out of range") }
      return Int(value)
    }
  }
}
