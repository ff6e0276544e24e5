/// Size limits for reading input files.
package enum TableLimits {
  /// The number of leading bytes (the "head") used to detect a file's format. It does not depend on how the input is
  /// chunked, so the same file always gives the same tasks.
  package static let headBytes = 1 << 20
  /// The maximum size of one row or line.
  package static let maxRowBytes = 1 << 20
  package static let maxColumns = 4_096
  /// The number of rows in the head that are used to detect the separator and the headings.
  static let sampledRows = 200
  /// The number of rows searched for the header row, which may follow titles, dates and empty rows.
  static let maxRowsAboveHeadings = 30
  /// The approximate size of each chunk of output. Chunks are bounded because a short row may produce a long task.
  static let outputChunkBytes = 64 << 10
  /// The maximum size of a JSON array of rows, which is read into memory in full.
  package static let maxDocumentBytes = 64 << 20
  /// The maximum size of a zip archive, which is held in memory because its directory is at its end.
  package static let maxArchiveBytes = 256 << 20
  static let maxArchiveEntries = 65_535
  /// The maximum size of a zip entry, a sheet or a sitemap. These are streamed, so the limit bounds time and not
  /// memory.
  package static let maxDecompressedBytes = 2 << 30
  /// The maximum size of a workbook's string table, which is held in memory.
  static let maxSharedStringBytes = 256 << 20
  /// The maximum size of each of a workbook's styles, relationships and list of sheets.
  static let maxWorkbookPartBytes = 32 << 20
}
