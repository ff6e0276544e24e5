import HTTP
import Loop

/// Reads ahead in an `InputStage` (a source of input bytes) so that its format can be detected, and decompresses a gzip
/// file.
///
/// After any calls of `read`, the input is consumed from its beginning by either `nextText` or `nextBytes`.
final class InputBuffer {
  static let gzipMagic: [UInt8] = [0x1f, 0x8b]

  let stage: any InputStage
  /// The bytes that were read and not yet consumed, as the stage gave them.
  private(set) var bytes: [UInt8] = []
  private var decompressed: [UInt8] = []
  private var reader = GzipReader()
  /// The offset in `bytes` up to which the input has been decompressed.
  private var offset = 0
  private var hasEnded = false
  /// Caches `isGzip` before the magic number is consumed. The content of a zip archive or sitemap is never treated as
  /// gzip.
  private var knownGzip: Bool?

  init(_ stage: any InputStage) {
    self.stage = stage
    knownGzip = stage is InputFile ? nil : false
  }

  /// Decided by the first bytes, not by the name.
  var isGzip: Bool { knownGzip ?? bytes.starts(with: Self.gzipMagic) }
  /// The text that was read ahead.
  var text: [UInt8] { isGzip ? decompressed : bytes }
  /// The extension of this name suggests the format of the text.
  var name: String { isGzip && stage.name.hasSuffix(".gz") ? String(stage.name.dropLast(3)) : stage.name }

  /// Reads ahead until the text is long enough, or ends.
  func read(on loop: EventLoop, until isEnough: ([UInt8]) -> Bool) async throws(JobError) {
    while !isEnough(text) {
      if isGzip, try decompress() { continue }
      if hasEnded { return }
      bytes += try await fetch(on: loop)
    }
  }

  /// The next piece, without decompression; empty at the end.
  func nextBytes(on loop: EventLoop) async throws(JobError) -> [UInt8] {
    knownGzip = isGzip
    return bytes.isEmpty ? try await fetch(on: loop) : exchange(&bytes, with: [])
  }

  /// The next piece of text; empty at the end.
  func nextText(on loop: EventLoop) async throws(JobError) -> [UInt8] {
    guard isGzip else { return try await nextBytes(on: loop) }
    knownGzip = true
    while decompressed.isEmpty, try !decompress(), !hasEnded {
      bytes = try await fetch(on: loop)
      offset = 0
    }
    return exchange(&decompressed, with: [])
  }

  private func fetch(on loop: EventLoop) async throws(JobError) -> [UInt8] {
    let piece = hasEnded ? [] : try await stage.next(on: loop)
    hasEnded = piece.isEmpty
    return piece
  }

  /// - Returns: false if the reader needs more bytes, or the text has ended.
  private func decompress() throws(JobError) -> Bool {
    do throws(GzipError) {
      let piece = try reader.next(in: bytes.span, at: &offset)
      if let piece { decompressed += piece } else if hasEnded { try reader.end() }
      return piece != nil
    } catch {
      throw JobError("\(stage.name) has a gzip header but is not valid gzip: \(error)")
    }
  }
}
