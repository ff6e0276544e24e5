import HTTP
import JSON

/// Formats a coordinator's error response (an RFC 9457 problem document) as text for the user.
struct Refusal {
  let text: String

  /// The coordinator's messages refer to HTTP endpoints. Each pair maps such a reference to its command-line
  /// equivalent.
  private static let commands = [
    ("GET /batches/{id}/errors", "`ignareo errors ID`"), ("GET /batches", "`ignareo batches`"),
    ("GET /pools", "`ignareo pools`"), ("GET /nodes", "`ignareo nodes`"),
    ("DELETE /pools/{name}", "`ignareo pool NAME drop`"), ("POST /pools/{name}/items", "`ignareo pool NAME add`"),
    ("GET /queues", "`ignareo queues`"), ("PUT /queues/{name}", "`ignareo queue NAME create`"),
    ("PATCH /queues/{name}", "`ignareo queue NAME change`"),
    ("POST /batches", "`ignareo submit`"), ("?status= and ?code=", "--status and --code"),
    ("?status=unknown", "--status unknown"),
  ]

  /// Builds the text from the problem's title and detail, followed by one line for each invalid task that the problem
  /// lists.
  init(status: Int, problem: JSONValue) {
    let title = problem["title"]?.string ?? "the coordinator returned \(status)"
    var text = Table.printable(title)
    if let detail = problem["detail"]?.string, detail != title { text += ": \(Table.printable(detail))" }
    let errors = problem["errors"]?.elements ?? []
    // `detail` already describes the first error, so a single error is not listed again.
    for line in errors.count > 1 ? errors.compactMap(Self.line) : [] { text += "\n  \(line)" }
    self.text = Self.commands.reduce(text) { text, words in
      text.split(separator: words.0, omittingEmptySubsequences: false).joined(separator: words.1)
    }
  }

  /// Formats one entry of `errors` as `line 3, /timeout_s: reason`. Returns nil if the entry has no location.
  private static func line(_ entry: JSONValue) -> String? {
    let line = entry["line"]?.int.map { "line \($0)" }
    let pointer = entry["pointer"]?.string.flatMap { $0.isEmpty ? nil : $0 }
    let location = [line, pointer].compactMap { $0 }.joined(separator: ", ")
    guard !location.isEmpty else { return nil }
    return Table.printable("\(location): \(entry["detail"]?.string ?? "is invalid")")
  }
}
