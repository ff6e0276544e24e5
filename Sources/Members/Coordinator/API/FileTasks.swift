import JSON
import Loop
import Net
import Tables

/// Converts an uploaded URL list, table, workbook, archive or sitemap to tasks, with the same code as `ignareo submit`.
/// The dashboard's upload form relies on this to interpret files as that command does.
///
/// Guarded by: `thread`, where all of its state is used.
final class FileTasks: @unchecked Sendable {
  /// One step of the conversion's output.
  enum Piece: Sendable {
    /// A chunk of NDJSON tasks.
    case lines([UInt8])
    /// The entire file as one JSON submission.
    case document([UInt8])
    case end
  }

  /// All uploads share one thread, so only one archive is decompressed at a time and no other work is blocked.
  private static let thread = try? BackgroundThread("task-files")
  private static let pieceBytes = 64 << 10

  private let name: String
  /// The input that has not been converted yet.
  private var text: ArraySlice<UInt8>
  /// Converts the input to tasks. Created by `makeTaskMaker()` on the first call of `next()`.
  private var maker: TaskMaker?
  /// Whether `maker` has received the end of the input.
  private var hasEnded = false
  /// Whether `text` needs no more conversion.
  private var isNDJSON = false

  init(_ bytes: [UInt8], named name: String) {
    text = bytes[...]
    self.name = name
  }

  /// The memory to reserve for a file until its last task is converted. An archive counts as the maximum body size,
  /// because it may decompress to that much.
  static func heldBytes(for file: [UInt8]) -> Int {
    ZipArchive.hasSignature(file) ? CoordinatorLimits.maxJSONBodyBytes : file.count
  }

  /// Converts the next piece in the background, and calls `then` on the event loop.
  func next(on loop: EventLoop, then: @escaping (Result<Piece, Problem>) -> Void) {
    let convert: @Sendable () -> Result<Piece, Problem> = { [self] in
      do throws(TableError) { return .success(try next()) } catch {
        // Report the invalid lines, if any, and the error's own message unless it is only about those lines.
        let causes = [
          error.invalidLines.count > 0 ? error.invalidLines.report : nil,
          error.code == .invalidLines ? nil : error.text,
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
    if maker == nil { maker = try makeTaskMaker() }
    // Any format other than JSON yields NDJSON directly. JSON text is collected first, to find out what it contains.
    guard maker?.returnsRawJSON == true else { return try nextPiece().map(Piece.lines) ?? .end }
    var json: [UInt8] = []
    while let piece = try nextPiece() { json += piece }
    // Text that is not a single JSON value is treated as NDJSON with several tasks.
    guard let value = try? JSONValue.parse(json) else {
      text = json[...]
      isNDJSON = true
      return try next()
    }
    guard value["tasks"] == nil else { return .document(json) }
    // Wrap a single task or a bare array of tasks in a submission object.
    let list = value.kind == .array ? json : Array("[".utf8) + json + "]".utf8
    return .document(Array(#"{"tasks":"#.utf8) + list + "}".utf8)
  }

  /// Returns the next output of `maker`, feeding it more input as needed. Returns nil at the end.
  private func nextPiece() throws(TableError) -> [UInt8]? {
    while true {
      if let piece = try maker?.next() { return piece }
      if hasEnded { return nil }
      hasEnded = text.isEmpty
      if hasEnded { maker?.end() } else { maker?.append(Array(text.prefix(Self.pieceBytes))) }
      text = text.dropFirst(Self.pieceBytes)
    }
  }

  /// Detects the file's format. For an archive or a sitemap, first replaces `text` with the extracted content.
  private func makeTaskMaker() throws(TableError) -> TaskMaker {
    var name = name
    var origin = TextOrigin.file
    if ZipArchive.hasSignature(Array(text.prefix(4))) {
      let archive = try ArchiveReader(Array(text), entryLimit: CoordinatorLimits.maxJSONBodyBytes)
      name = archive.name ?? name
      origin = archive.origin
      text = []
      while let piece = try archive.next() {
        text += piece
        guard text.count <= CoordinatorLimits.maxJSONBodyBytes else {
          throw TableError(.content, "the archive's content is larger than 64 MiB; use `ignareo submit`")
        }
      }
    }
    if origin == .file, SitemapReader.isXML(Array(text.prefix(Self.pieceBytes))) {
      var sitemap = SitemapReader()
      origin = .sitemap
      text = try sitemap.read(Array(text))[...]
      try sitemap.end()
    }
    return try TaskMaker(
      TaskMaker.Options(), name: name, origin: origin, head: text.prefix(TableLimits.headBytes),
      isWholeFile: text.count < TableLimits.headBytes)
  }
}
