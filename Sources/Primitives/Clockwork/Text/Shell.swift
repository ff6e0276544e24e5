/// Quotes arguments for a POSIX shell command line.
package enum Shell {
  /// Returns `text` unchanged if it has only ASCII alphanumerics and `./-_`, and in single quotes if not.
  package static func quoted(_ text: String) -> String {
    let isPlain = text.unicodeScalars.allSatisfy {
      "a"..."z" ~= $0 || "A"..."Z" ~= $0 || "0"..."9" ~= $0 || "./-_".unicodeScalars.contains($0)
    }
    if isPlain, !text.isEmpty { return text }
    // By scalar, because a quote with a combining mark is another character to Swift, but not to the shell.
    return "'" + text.unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'"
  }
}
