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
  /// - Parameter reusesFile: leaves a file alone that has this text already.
  func publish(_ markdown: String, of url: String, reusesFile: Bool) async throws -> SavedFile? {
    if markdown.isEmpty, try await store.start(ofFileAt: target, context)?.isEmpty == false {
      context.run.shared.warn(.nothingSaved, "\(URLTarget.forPeople(url)) has no text; the earlier file was kept")
      return nil
    }
    let bytes = markdown.isEmpty ? [] : Array(markdown.utf8) + [0x0A]
    if reusesFile {
      let content = FileContent(bytes: bytes.count, sha256: try await context.offLoop { Digest.sha256(bytes) })
      if let file = try await store.file(at: target, with: content, context) { return file }
    }
    return try await store.destination(for: target, context)
      .publish(whole: bytes, contentType: "text/markdown; charset=utf-8")
  }
}
