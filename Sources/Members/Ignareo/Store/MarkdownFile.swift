internal import Digests
internal import Fetch
internal import Messages

/// Saves the Markdown conversion of a page, instead of its HTML, to a store (a directory or an S3 bucket).
struct MarkdownFile {
  let target: SaveTarget
  let store: any Store
  let context: TaskContext

  /// Saves the Markdown and returns the file. Returns nil, and saves nothing, if the Markdown is empty and would
  /// replace a nonempty file.
  ///
  /// - Parameters:
  ///   - reusesFile: whether to skip the write if the existing file already has this content.
  ///   - earlier: the size and hash of the Markdown of the page's cached version. An existing file with no recorded
  ///     owner may be replaced if it has that content.
  func publish(_ markdown: String, of url: String, reusesFile: Bool, replacing earlier: FileContent?) async throws
    -> SavedFile?
  {
    var target = target
    if let earlier { target.cachedContents = [earlier] }
    if markdown.isEmpty, try await store.firstBytes(ofFileAt: target, context)?.isEmpty == false {
      context.run.shared.warn(.nothingSaved, "\(URLTarget.forDisplay(url)) has no text; the earlier file was kept")
      return nil
    }
    if reusesFile {
      let content = try await context.offLoop { Self.content(of: markdown) }
      if let file = try await store.file(at: target, with: content, context) { return file }
    }
    return try await store.destination(for: target, context)
      .publish(whole: Self.bytes(of: markdown), contentType: "text/markdown; charset=utf-8")
  }

  /// Returns the size and hash of the file that `markdown` would produce. Takes linear time.
  static func content(of markdown: String) -> FileContent {
    let bytes = bytes(of: markdown)
    return FileContent(bytes: bytes.count, sha256: Digest.sha256(bytes))
  }

  private static func bytes(of markdown: String) -> [UInt8] { markdown.isEmpty ? [] : Array(markdown.utf8) + [0x0A] }
}
