/// Splits a line into words by the quoting rules of a POSIX shell. Nothing is expanded.
enum CommandWords {
  /// Returns the words, or nil if a quote is not closed or the line ends with a backslash.
  static func split(_ line: String) -> [String]? {
    var words: [String] = []
    var word: String?
    var quote: Unicode.Scalar?
    var remaining = line.unicodeScalars[...]
    while let scalar = remaining.popFirst() {
      if quote == nil, scalar == " " || scalar == "\t" {
        if let finished = word.take() { words.append(finished) }
        continue
      }
      if word == nil { word = "" }
      if scalar == quote {
        quote = nil
      } else if quote == nil, scalar == "'" || scalar == "\"" {
        quote = scalar
        // A backslash escapes any character outside quotes, only `"` and `\` in double quotes, and nothing in single
        // quotes.
      } else if scalar == "\\", quote == nil || quote == "\"" && (remaining.first == "\"" || remaining.first == "\\") {
        guard let escaped = remaining.popFirst() else { return nil }
        word?.unicodeScalars.append(escaped)
      } else {
        word?.unicodeScalars.append(scalar)
      }
    }
    if let word { words.append(word) }
    return quote == nil ? words : nil
  }
}
