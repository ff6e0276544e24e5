internal import Fetch
internal import Net

/// The file that a page's Markdown goes to, in place of its HTML.
struct MarkdownFile {
  /// Has the file's target and store.
  let check: SubstituteCheck

  /// Nil if the response must not replace an earlier file.
  func publish(_ markdown: String, of head: HTTPClientResponse.Head) async throws -> SavedFile? {
    let bytes = markdown.isEmpty ? [] : Array(markdown.utf8) + [0x0A]
    guard try await check.admits(head, start: Array(bytes.prefix(StoreLimits.sniffedBytes))) else { return nil }
    let destination = check.store.destination(for: check.target, check.context)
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
