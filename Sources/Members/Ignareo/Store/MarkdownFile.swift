internal import Fetch
internal import Messages

/// The file that a page's Markdown goes to, in place of its HTML.
struct MarkdownFile {
  let target: SaveTarget
  let store: any Store
  let context: TaskContext

  /// Nil if a page without text would replace an earlier file.
  func publish(_ markdown: String, of url: String) async throws -> SavedFile? {
    if markdown.isEmpty, try await store.start(ofFileAt: target, context)?.isEmpty == false {
      context.run.shared.warn(.nothingSaved, "\(URLTarget.forPeople(url)) has no text; the earlier file was kept")
      return nil
    }
    let bytes = markdown.isEmpty ? [] : Array(markdown.utf8) + [0x0A]
    let destination = store.destination(for: target, context)
    destination.begin(RemoteVersion(validator: nil, length: bytes.count, contentType: "text/markdown; charset=utf-8"))
    do {
      var rest = bytes[...]
      while rest.count > StoreLimits.blockBytes {
        try await destination.write(Array(rest.prefix(StoreLimits.blockBytes)))
        rest = rest.dropFirst(StoreLimits.blockBytes)
      }
      return try await destination.publish(Array(rest))
    } catch {
      await destination.abandon(keepingPartial: false)
      throw error
    }
  }
}
