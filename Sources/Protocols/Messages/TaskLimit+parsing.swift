/// The text form of a limit, which `--limit` and the Swift library accept: `none`, or a comma-separated list of a rate,
/// a concurrency and `auto` (a limit that adapts to the host's capacity).
extension TaskLimit {
  package enum SyntaxError: Error {
    case malformed, rateOutOfRange

    package func message(quoting text: String) -> String {
      switch self {
      case .malformed: "'\(text)' is not a valid limit; use \(syntaxExamples)"
      case .rateOutOfRange: "the rate must be from 0.036/h to 1000000/s"
      }
    }
  }

  package static let syntaxExamples = "20/s, 500/min, 100/h, 2 (at once), 20/s,2, auto, auto,20/s (a ceiling) or none"
  package static let secondsPerUnit: [Substring: Double] = ["s": 1, "m": 60, "min": 60, "h": 3_600]

  package init(parsing text: String) throws(SyntaxError) {
    self.init()
    if text == "none" { return }
    for word in text.split(separator: ",", omittingEmptySubsequences: false) {
      let parts = word.split(separator: "/", omittingEmptySubsequences: false)
      if word == "auto", !isAuto {
        isAuto = true
      } else if concurrency == nil, let number = Int(word), number > 0 {
        concurrency = number
      } else if ratePerSecond == nil, parts.count == 2, let count = Double(parts[0]),
        let unit = Self.secondsPerUnit[parts[1]], count / unit > 0
      {
        ratePerSecond = count / unit
      } else {
        throw .malformed
      }
    }
    guard Self.rateRange.contains(ratePerSecond ?? 1) else { throw .rateOutOfRange }
  }
}
