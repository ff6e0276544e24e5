/// A violation of a style rule at one line of the repository. `text` states the problem and how to fix it.
struct Violation: CustomStringConvertible, Equatable {
  let file: String
  let line: Int
  let text: String

  var description: String { "\(file):\(line): \(text)" }
}

/// A text file of the repository. `path` is relative to the package root.
struct TreeFile {
  let path: String
  let text: String
  let lines: [String]
  /// The file's code and comments, separated from each other, or nil if it is not a Swift file.
  let swift: SourceText?

  init(_ path: String, _ text: String) {
    self.path = path
    self.text = text
    var lines = String.lines(of: Array(text.utf8))
    if lines.last == "" { lines.removeLast() }
    self.lines = lines
    swift = path.hasSuffix(".swift") ? SourceText(text) : nil
  }

  var name: String { String(path.split(separator: "/").last ?? "") }

  /// `Sources/IO/Net/Server/HTTPServer.swift` belongs to `Net`, `Tests/Unit/NetTests/X.swift` to `NetTests`.
  var target: String? {
    let parts = path.split(separator: "/")
    guard parts.count >= 4, parts[0] == "Sources" || parts[0] == "Tests" else { return nil }
    return String(parts[2])
  }

  func violation(_ line: Int, _ text: String) -> Violation { Violation(file: path, line: line, text: text) }

  /// Returns a violation for each line of code for which `message` returns a message. Line numbers start at 1.
  func violations(aboutCode message: (String) -> String?) -> [Violation] {
    (swift?.code ?? []).enumerated().compactMap { index, line in message(line).map { violation(index + 1, $0) } }
  }
}
