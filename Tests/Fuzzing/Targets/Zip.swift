import Tables

/// Fuzzes the readers of ZIP archives and Excel workbooks. An entry must yield exactly its declared size or an error,
/// and an error message must be one line.
///
/// Mutated archives fail the CRC check, so any input that is not an archive is wrapped in a valid workbook. The input's
/// parts, separated by zero bytes, become the sheet, the shared strings, the styles and a table.
func fuzzZip(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  do throws(TableError) {
    if ZipArchive.hasSignature(bytes) { try readEntries(ZipArchive(bytes)) }
    let reader = try ArchiveReader(ZipArchive.hasSignature(bytes) ? bytes : workbook(bytes))
    while let piece = try reader.next() { require(!piece.isEmpty || reader.origin == .sheet, "an empty piece") }
  } catch {
    require(!error.text.isEmpty && !error.text.contains("\n"), "an error that is not one line: \(error.text)")
  }
  return 0
}

private func readEntries(_ archive: ZipArchive) throws(TableError) {
  for entry in archive.entries {
    let reader = try archive.reader(of: entry, limit: 1 << 20)
    var size = 0
    while let piece = try reader.next() {
      size += piece.count
      require(size <= entry.size, "more than the declared size")
    }
    require(size == entry.size, "less than the declared size")
  }
}

private func workbook(_ bytes: [UInt8]) -> [UInt8] {
  let types = ["worksheet", "sharedStrings", "styles", "table"]
  let parts = Array(zip(types, bytes.split(separator: 0).map(Array.init)))
  let relationships = parts.map { "<Relationship Id='\($0.0)' Type='/\($0.0)' Target='/\($0.0)'/>" }.joined()
  let fixed = [
    ("xl/workbook.xml", "<w><sheet id='worksheet'/><calcPr fullCalcOnLoad='1'/></w>"),
    ("xl/_rels/workbook.xml.rels", "<r>\(relationships)</r>"), ("_rels/worksheet.rels", "<r>\(relationships)</r>"),
  ]
  return uncompressedArchive(fixed.map { ($0, Array($1.utf8)) } + parts)
}

private let crcTable = (0..<256).map { (0..<8).reduce(UInt32($0)) { crc, _ in crc >> 1 ^ (crc & 1) * 0xedb8_8320 } }

/// Builds a ZIP archive whose entries are not compressed.
private func uncompressedArchive(_ files: [(String, [UInt8])]) -> [UInt8] {
  func fields(_ values: (value: Int, bytes: Int)...) -> [UInt8] {
    values.flatMap { field in (0..<field.bytes).map { UInt8(truncatingIfNeeded: field.value >> (8 * $0)) } }
  }
  var body = [UInt8]()
  var directory = [UInt8]()
  for (name, data) in files {
    let crc = ~data.reduce(UInt32.max) { $0 >> 8 ^ crcTable[Int(UInt8(truncatingIfNeeded: $0) ^ $1)] }
    let common = fields((0, 10), (Int(crc), 4), (data.count, 4), (data.count, 4), (name.utf8.count, 4))
    directory += fields((0x0201_4b50, 6)) + common + fields((0, 10), (body.count, 4)) + name.utf8
    body += fields((0x0403_4b50, 4)) + common + name.utf8 + data
  }
  return body + directory + fields((0x0605_4b50, 10), (files.count, 2), (directory.count, 4), (body.count, 6))
}
