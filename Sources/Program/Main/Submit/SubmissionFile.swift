import HTTP
import Loop
import Tables

/// The beginning of a submission's file, or all of it: its bytes, and the text that they are or, compressed by gzip,
/// hold. After `extract`, both are those of the input inside a zip archive or a sitemap.
///
/// Guarded by: the loop's thread, on which the command runs.
final class SubmissionFile: @unchecked Sendable {
  static let gzipMark: [UInt8] = [0x1f, 0x8b]

  private let input: InputFile
  /// Where the bytes come from instead of `input`.
  private var container: InputContainer?
  /// As they were read.
  private(set) var bytes: [UInt8] = []
  private var decoded: [UInt8] = []
  private var reader = GzipReader()
  /// Up to here the bytes are decoded.
  private var place = 0
  private(set) var isWhole = false

  init(_ input: InputFile) { self.input = input }

  /// What `next` gave is no longer there to tell.
  private var wasGzip: Bool?

  /// By its first bytes, whatever its name is.
  var isGzip: Bool { wasGzip ?? bytes.starts(with: Self.gzipMark) }

  /// As far as it is known.
  var text: [UInt8] { isGzip ? decoded : bytes }

  /// The name without the ending of a compressed file, which says what the text is.
  var name: String {
    container?.name ?? (isGzip && input.name.hasSuffix(".gz") ? String(input.name.dropLast(3)) : input.name)
  }

  var origin: TextOrigin { container?.origin ?? .file }

  /// Which file or sheet of an archive is read.
  var note: String? { container?.note }

  /// If the text so far begins a zip archive or a sitemap, starts over with what that holds.
  ///
  /// - Returns: whether it did.
  func extract(for order: TaskMaker.Order, on loop: EventLoop) async throws(Failure) -> Bool {
    let allowsSitemap = order.format == .auto || order.format == .urls
    let isArchive = container == nil && ZipArchive.begins(text)
    guard isArchive || allowsSitemap && origin == .file && SitemapReader.begins(text) else { return false }
    let outer = SubmissionFile(input)
    (outer.container, outer.bytes, outer.decoded) = (container, bytes, decoded)
    (outer.reader, outer.place, outer.isWhole) = (reader, place, isWhole)
    container =
      isArchive
      ? try await InputContainer(archive: outer, input, sheet: order.sheet, on: loop)
      : InputContainer(sitemap: outer, input)
    (bytes, decoded, place, isWhole, wasGzip) = ([], [], 0, false, false)
    return true
  }

  /// Reads on until its text is enough, or ends.
  func read(on loop: EventLoop, until isEnough: ([UInt8]) -> Bool) async throws(Failure) {
    while !isEnough(text) {
      if bytes.count >= Self.gzipMark.count, isGzip, try decode() { continue }
      if isWhole { return }
      let piece = try await fetch(on: loop)
      isWhole = piece.isEmpty
      bytes += piece
    }
  }

  /// The file's own bytes piece by piece, each once, from its beginning; nil at the end.
  func nextBytes(on loop: EventLoop) async throws(Failure) -> [UInt8]? {
    wasGzip = isGzip
    if !bytes.isEmpty {
      defer { bytes = [] }
      return bytes
    }
    let piece = isWhole ? [] : try await fetch(on: loop)
    isWhole = piece.isEmpty
    return isWhole ? nil : piece
  }

  /// The text piece by piece, each once, from its beginning; empty at the end.
  func next(on loop: EventLoop) async throws(Failure) -> [UInt8] {
    wasGzip = isGzip
    while true {
      let piece = isGzip ? decoded : bytes
      if isGzip { decoded = [] } else { bytes = [] }
      if !piece.isEmpty { return piece }
      if isGzip, try decode() { continue }
      if isWhole { return [] }
      // All that was read is decoded.
      (bytes, place) = (try await fetch(on: loop), 0)
      isWhole = bytes.isEmpty
    }
  }

  private func fetch(on loop: EventLoop) async throws(Failure) -> [UInt8] {
    if let container { try await container.next(on: loop) } else { try await input.next(on: loop) }
  }

  /// Whether there is more text than before.
  private func decode() throws(Failure) -> Bool {
    do throws(GzipError) {
      if let piece = try reader.next(in: bytes.span, at: &place) {
        decoded += piece
        return true
      }
      if isWhole { try reader.end() }
      return false
    } catch {
      throw Failure("\(input.name) has a gzip header but is not valid gzip: \(error)")
    }
  }
}
