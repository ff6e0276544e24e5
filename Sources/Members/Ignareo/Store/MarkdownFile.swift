internal import Digests
internal import Fetch
internal import Messages

/// The file that a page's Markdown goes to, in place of its HTML.
struct MarkdownFile {
  let target: SaveTarget
  let store: any Store
  let context: TaskContext

  /// Nil if a page without text would replace an earlier file.
  ///
  /// - Parameters:
  ///   - reusesFile: leaves a file alone that has this text already.
  ///   - earlier: for `SaveTarget.cachedContents`.
  func publish(_ markdown: String, of url: String, reusesFile: Bool, replacing earlier: FileContent?) async throws
    -> SavedFile?
  {
    var target = target
    if let earlier { target.cachedContents = [earlier] }
    if markdown.isEmpty, try await store.start(ofFileAt: target, context)?.isEmpty == false {
      context.run.shared.warn(.nothingSaved, "\(URLTarget.forPeople(url)) has no text; the earlier file was kept")
      return nil
    }
    if reusesFile {
      let content = try await context.offLoop { Self.content(of: markdown) }
      if let file = try await store.file(at: target, with: content, context) { return file }
    }
    return try await store.destination(for: target, context)
      .publish(whole: Self.bytes(of: markdown), contentType: "text/markdown; charset=utf-8")
  }

  /// Takes linear time.
  static func content(of markdown: String) -> FileContent {
    let bytes = bytes(of: markdown)
    return FileContent(bytes: bytes.count, sha256: Digest.sha256(bytes))
  }

  private static func bytes(of markdown: String) -> [UInt8] { markdown.isEmpty ? [] : Array(markdown.utf8) + [0x0A] }
}
