import Clockwork
import Loop
import Tables

/// A producer of input bytes: either the file itself, or a reader of a zip archive or sitemap that wraps the previous
/// stage.
protocol InputStage: AnyObject {
  /// The extension of this name suggests the format of the bytes.
  var name: String { get }
  /// Whether the text comes from a plain file, a workbook's sheet or a sitemap.
  var origin: TextOrigin { get }
  /// A message for the user that says which file or sheet of an archive is read.
  var note: String? { get }

  /// The next piece; empty at the end.
  func next(on loop: EventLoop) async throws(JobError) -> [UInt8]
}

/// The text of one file in a zip archive, or of one sheet in a workbook.
final class ArchiveStage: InputStage {
  private let input: InputFile
  private let reader: ArchiveReader
  private var hasEnded = false

  /// Reads the whole archive, because its directory is at its end.
  init(_ archive: InputBuffer, in input: InputFile, sheet: String?, on loop: EventLoop) async throws(JobError) {
    try await archive.read(on: loop) { $0.count > TableLimits.maxArchiveBytes }
    guard archive.text.count <= TableLimits.maxArchiveBytes else {
      let limit = "\(TableLimits.maxArchiveBytes >> 20) MiB"
      throw JobError("\(input.name.printable): the zip archive exceeds the limit of \(limit): extract it first")
    }
    // Parsing a workbook's string table can take seconds. Do it on another thread, so that the loop can handle signals.
    let opened = try? await BlockingCall.run("archive", on: loop) { [bytes = archive.text] in
      Result { () throws(TableError) in try ArchiveReader(bytes, sheet: sheet) }
    }
    guard let opened else { throw JobError("cannot start a thread to read \(input.name.printable)") }
    reader = try opened.mapError { JobError($0, in: input.name) }.get()
    self.input = input
  }

  var name: String { reader.name ?? input.name }
  var origin: TextOrigin { reader.origin }
  var note: String? { reader.selectionDescription }

  func next(on loop: EventLoop) async throws(JobError) -> [UInt8] {
    while !hasEnded {
      // Yield to the event loop, so that the command can be interrupted.
      do { try await loop.sleep(for: .zero) } catch { throw .interrupted }
      let piece: [UInt8]?
      do { piece = try reader.next() } catch { throw JobError(error, in: input.name) }
      hasEnded = piece == nil
      // `--encoding` applies to a file in an archive, but not to a workbook's sheet.
      let text = origin == .file ? try input.decode(piece ?? []) : piece ?? []
      if !text.isEmpty { return text }
    }
    return []
  }
}

/// The URLs of a sitemap, one per line.
final class SitemapStage: InputStage {
  let name: String
  private let xml: InputBuffer
  private var reader = SitemapReader()
  private var hasEnded = false

  init(_ xml: InputBuffer, name: String) {
    self.xml = xml
    self.name = name
  }

  var origin: TextOrigin { .sitemap }
  var note: String? { xml.stage.note }

  func next(on loop: EventLoop) async throws(JobError) -> [UInt8] {
    while !hasEnded {
      let piece = try await xml.nextText(on: loop)
      hasEnded = piece.isEmpty
      do throws(TableError) {
        if hasEnded { try reader.end() } else if case let urls = try reader.read(piece), !urls.isEmpty { return urls }
      } catch { throw JobError(error, in: name) }
    }
    return []
  }
}
