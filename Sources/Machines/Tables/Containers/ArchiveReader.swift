/// Reads the one input that a zip archive holds: a sheet of an .xlsx workbook, or its only data file.
///
/// Guarded by: exclusive ownership. The reader may be created on one thread and then handed to another.
package final class ArchiveReader: @unchecked Sendable {
  private enum Content {
    case file(ZipEntryReader)
    case sheet(SheetReader)
  }

  private static let extensions: Set<Substring> = ["csv", "tsv", "tab", "txt", "json", "ndjson", "jsonl", "xml"]

  /// The name of the file in the archive; nil for a workbook.
  package let name: String?
  /// A description, for the user, of the part of the archive that is read; nil if there was no choice.
  package let selectionDescription: String?
  private let content: Content

  package var origin: TextOrigin { if case .sheet = content { .sheet } else { .file } }

  /// - Parameter entryLimit: an additional limit on the decompressed size of each entry, in bytes.
  package init(_ bytes: [UInt8], sheet: String? = nil, entryLimit: Int = .max) throws(TableError) {
    let archive = try ZipArchive(bytes, entryLimit: entryLimit)
    if let workbook = try Workbook(archive, sheet: sheet) {
      name = nil
      selectionDescription = workbook.selectionDescription
      content = .sheet(try SheetReader(workbook))
    } else {
      let entry = try Self.dataFile(in: archive)
      name = entry.name
      selectionDescription = "\(TableError.quoted(entry.name.utf8)) in the zip archive"
      content = .file(try archive.reader(of: entry))
    }
  }

  /// The next piece of text, which may be empty; nil at the end.
  package func next() throws(TableError) -> [UInt8]? {
    switch content {
    case .file(let reader): try reader.next()
    case .sheet(let reader): try reader.next()
    }
  }

  private static func dataFile(in archive: ZipArchive) throws(TableError) -> ZipArchive.Entry {
    // These entries identify OpenDocument, Office Open XML and Apple iWork files.
    let documents = ["mimetype", "[Content_Types].xml", "Index/Document.iwa"]
    guard !documents.contains(where: { archive.entry(named: $0) != nil }) else {
      throw TableError(.content, "this office document is not an .xlsx workbook: save the sheet as .xlsx or CSV UTF-8")
    }
    // macOS adds a hidden copy of each file's attributes.
    let files = archive.entries.filter {
      !$0.name.hasSuffix("/") && !$0.name.hasPrefix("__MACOSX/") && $0.name.split(separator: "/").last?.first != "."
    }
    func suffix(_ entry: ZipArchive.Entry) -> Substring? {
      entry.name.lowercased().split(separator: "/").last?.split(separator: ".").dropFirst().last
    }
    var candidates = files.filter { suffix($0).map(extensions.contains) ?? false }
    if files.count == 1, suffix(files[0]) == nil { candidates = files }
    if candidates.count == 1 { return candidates[0] }
    guard candidates.isEmpty else {
      throw TableError(
        .content,
        "the zip archive holds \(candidates.count) data files (\(list(candidates))): extract one, as in "
          + "`unzip -p ARCHIVE NAME`, and pass that")
    }
    throw TableError(
      .content, "the zip archive holds no CSV, TSV, text or JSON file" + (files.isEmpty ? "" : ", only \(list(files))"))
  }

  private static func list(_ entries: [ZipArchive.Entry]) -> String {
    entries.prefix(12).map { TableError.quoted($0.name.utf8) }.joined(separator: ", ")
      + (entries.count > 12 ? " and \(entries.count - 12) more" : "")
  }
}
