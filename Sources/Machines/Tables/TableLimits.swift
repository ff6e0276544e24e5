/// What bounds the reading of files.
package enum TableLimits {
  /// So much of a file is looked at to tell what it is: always the same bytes of it, in whatever pieces they come, so
  /// that the same file gives the same tasks.
  package static let headBytes = 1 << 20
  /// Of one row, or of one line.
  package static let rowBytes = 1 << 20
  package static let columns = 4_096
  /// Rows of the head that are looked at for what parts them and for their headings.
  static let sampledRows = 200
  /// Titles, dates and empty rows may stand above the headings.
  static let rowsAboveHeadings = 30
  /// Tasks are handed out in pieces of about this size: a short row may make a long task.
  static let pieceBytes = 64 << 10
  /// A JSON list of rows is read as a whole.
  package static let documentBytes = 64 << 20
  /// A zip archive is held in memory, because its directory is at its end.
  package static let archiveBytes = 256 << 20
  static let archiveEntries = 65_535
  /// Of a file in a zip archive, a sheet or a sitemap. These are streamed, so the limit bounds time and not memory.
  package static let decompressedBytes = 2 << 30
  /// Of a workbook's string table, which is held in memory.
  static let sharedStringBytes = 256 << 20
  /// Of a workbook's styles, relationships and list of sheets.
  static let workbookPartBytes = 32 << 20
}
