import Clockwork
import Loop
import Tables

/// The text inside a zip archive, a workbook or a sitemap, in pieces.
///
/// Guarded by: the loop's thread, on which the command runs.
final class InputContainer: @unchecked Sendable {
  private enum State {
    case archive(ArchiveReader)
    case sitemap(SubmissionFile)
    case ended
  }

  /// The name whose extension says what the text is.
  let name: String
  let origin: TextOrigin
  /// Which file or sheet of an archive is read.
  let note: String?
  private let input: InputFile
  private var state: State
  private var sitemap = SitemapReader()

  /// Reads the whole archive, because its directory is at its end.
  init(archive file: SubmissionFile, _ input: InputFile, sheet: String?, on loop: EventLoop) async throws(Failure) {
    try await file.read(on: loop) { $0.count > TableLimits.archiveBytes }
    guard file.text.count <= TableLimits.archiveBytes else {
      throw Failure(
        "\(Table.printable(input.name)): the zip archive exceeds the limit of \(TableLimits.archiveBytes >> 20) MiB: "
          + "extract it first")
    }
    // A workbook's string table can take seconds, in which the loop still has to handle signals.
    let opened = try? await BlockingCall.run("archive", on: loop) { [bytes = file.text] in
      Result { () throws(TableError) in try ArchiveReader(bytes, sheet: sheet) }
    }
    guard let opened else { throw Failure("cannot start a thread to read \(Table.printable(input.name))") }
    let reader = try opened.mapError { Failure($0, in: input.name) }.get()
    name = reader.name ?? input.name
    (origin, note, self.input, state) = (reader.origin, reader.note, input, .archive(reader))
  }

  init(sitemap file: SubmissionFile, _ input: InputFile) {
    (name, origin, note, self.input, state) = (input.name, .sitemap, file.note, input, .sitemap(file))
  }

  /// The next piece; empty at the end.
  func next(on loop: EventLoop) async throws(Failure) -> [UInt8] {
    while true {
      var text: [UInt8] = []
      switch state {
      case .ended: return []
      case .archive(let reader):
        do { try await loop.sleep(for: .zero) } catch { throw Failure("interrupted", status: .interrupted) }
        do throws(TableError) {
          if let piece = try reader.next() { text = piece } else { state = .ended }
        } catch { throw Failure(error, in: input.name) }
        if origin == .file { text = try input.recoded(text) }
      case .sitemap(let file):
        let xml = try await file.next(on: loop)
        if xml.isEmpty { state = .ended }
        do throws(TableError) {
          if xml.isEmpty { try sitemap.end() } else { text = try sitemap.read(xml) }
        } catch { throw Failure(error, in: input.name) }
      }
      if !text.isEmpty { return text }
    }
  }
}
