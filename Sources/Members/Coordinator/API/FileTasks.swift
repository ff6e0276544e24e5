import JSON
import Loop
import Net
import Tables

/// Converts an uploaded URL list, table, workbook, archive or sitemap to NDJSON tasks, with the code that
/// `ignareo submit` uses. The dashboard's form relies on this to read input as the command does.
///
/// Guarded by: `thread`, where all of its state is used.
final class FileTasks: @unchecked Sendable {
  enum Piece: Sendable {
    case lines([UInt8])
    /// All of the file.
    case document([UInt8])
    case end
  }

  /// One thread for all uploads: only one archive is expanded at a time, and no other work waits for it.
  private static let thread = try? BackgroundThread("task-files")
  private static let pieceBytes = 64 << 10

  private let name: String
  private var text: ArraySlice<UInt8>
  private var maker: TaskMaker?
  private var hasEnded = false
  /// Whether `text` needs no more conversion.
  private var isNDJSON = false

  init(_ bytes: [UInt8], named name: String) { (text, self.name) = (bytes[...], name) }

  /// The memory that a file holds until its last task is converted. An archive may expand to the limit.
  static func heldBytes(for file: [UInt8]) -> Int {
    ZipArchive.begins(file) ? CoordinatorLimits.jsonBodyBytes : file.count
  }

  /// Calls `then` on the loop.
  func next(on loop: EventLoop, then: @escaping (Result<Piece, Problem>) -> Void) {
    let convert: @Sendable () -> Result<Piece, Problem> = { [self] in
      do throws(TableError) { return .success(try next()) } catch {
        let causes = [
          error.invalid.count > 0 ? error.invalid.report : nil, error.code == .invalidLines ? nil : error.text,
        ]
        return .failure(.badRequest(causes.compactMap(\.self).joined(separator: "\n")))
      }
    }
    if let thread = Self.thread { thread.run(on: loop, convert, then: then) } else { then(convert()) }
  }

  private func next() throws(TableError) -> Piece {
    if isNDJSON {
      defer { text = text.dropFirst(Self.pieceBytes) }
      return text.isEmpty ? .end : .lines(Array(text.prefix(Self.pieceBytes)))
    }
    if maker == nil { maker = try open() }
    guard maker?.isText == true else { return try nextPiece().map(Piece.lines) ?? .end }
    var json: [UInt8] = []
    while let piece = try nextPiece() { json += piece }
    // NDJSON of more than one task is no JSON value.
    guard let value = try? JSONValue.parse(json) else {
      (text, isNDJSON) = (json[...], true)
      return try next()
    }
    guard value["tasks"] == nil else { return .document(json) }
    let list = value.kind == .array ? json : Array("[".utf8) + json + "]".utf8
    return .document(Array(#"{"tasks":"#.utf8) + list + "}".utf8)
  }

  private func nextPiece() throws(TableError) -> [UInt8]? {
    while true {
      if let piece = try maker?.next() { return piece }
      if hasEnded { return nil }
      hasEnded = text.isEmpty
      if hasEnded { maker?.end() } else { maker?.take(Array(text.prefix(Self.pieceBytes))) }
      text = text.dropFirst(Self.pieceBytes)
    }
  }

  /// Replaces the text of an archive or a sitemap by its content, and detects the format.
  private func open() throws(TableError) -> TaskMaker {
    var (name, origin) = (name, TextOrigin.file)
    if ZipArchive.begins(Array(text.prefix(4))) {
      let archive = try ArchiveReader(Array(text), entryLimit: CoordinatorLimits.jsonBodyBytes)
      (name, origin, text) = (archive.name ?? name, archive.origin, [])
      while let piece = try archive.next() {
        text += piece
        guard text.count <= CoordinatorLimits.jsonBodyBytes else {
          throw TableError(.content, "the archive's content is larger than 64 MiB; use `ignareo submit`")
        }
      }
    }
    if origin == .file, SitemapReader.begins(Array(text.prefix(Self.pieceBytes))) {
      var sitemap = SitemapReader()
      (origin, text) = (.sitemap, try sitemap.read(Array(text))[...])
      try sitemap.end()
    }
    return try TaskMaker(
      TaskMaker.Order(), name: name, origin: origin, head: text.prefix(TableLimits.headBytes),
      isWhole: text.count < TableLimits.headBytes)
  }
}
