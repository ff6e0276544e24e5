/// Style rules that ban certain words from the repository. The search strings are concatenated from parts, so that this
/// file does not violate its own rules.
enum Words {
  /// Machine-specific directories, which would break every other checkout.
  static let machinePaths = ["wo" + "rk", "ro" + "ot", "ho" + "me", "Us" + "ers", "tmp/w" + "t"].map { "/\($0)/" }
  static let registries = [
    "proxy.gol" + "ang.org", "pypi" + ".org", "registry.npm" + "js", "crat" + "es.io", "gh" + "cr.io",
  ]
  static let postponed = ["TO" + "DO", "FIX" + "ME", "XX" + "X"]
  static let postponedPhrases = ["for" + " now"]
  static let vagueNames = [
    "Util", "Utils", "Utilities", "Helper", "Helpers", "Common", "Manager", "Managers", "Misc",
  ]

  static func machinePath(_ file: TreeFile) -> [Violation] {
    violations(file, about: machinePaths + registries) { line in
      if let path = machinePaths.first(where: line.mentions) {
        return "\(path) is a folder of one machine: take it from an argument, the environment or #filePath"
      }
      if let host = registries.first(where: line.mentions) {
        return "\(host) is a package registry: the project needs the compiler and apt only"
      }
      return nil
    }
  }

  static func postponedWork(_ file: TreeFile) -> [Violation] {
    let words = violations(file, about: postponed) { line in
      guard let word = postponed.first(where: { !Calls.occurrences(of: $0, in: line).isEmpty }) else { return nil }
      return "\(word): do it, or open an issue and leave the code whole without it"
    }
    let phrases = (file.swift?.comments ?? []).enumerated().compactMap { index, line -> Violation? in
      guard let phrase = postponedPhrases.first(where: { line.mentions($0 + " ") || line.hasSuffix($0) }) else {
        return nil
      }
      return file.violation(index + 1, "\"\(phrase)\": build what is meant, and say what is, not what will be")
    }
    return words + phrases
  }

  static func vagueName(_ file: TreeFile) -> [Violation] {
    for part in file.path.split(separator: "/") {
      for word in words(in: String(part)) where vagueNames.contains(word) {
        return [file.violation(1, "\"\(word)\" names a drawer: name the file after the one idea that it holds")]
      }
    }
    return []
  }

  /// Splits a name at punctuation and at each uppercase letter that follows a lowercase letter or a digit. For example,
  /// `HTTPConnection+closeUtils.swift` yields `HTTPConnection`, `close`, `Utils` and `swift`.
  static func words(in name: String) -> [String] {
    var words = [""]
    var previous: Character = " "
    for character in name {
      if !character.isLetter && !character.isNumber {
        words.append("")
      } else {
        if character.isUppercase, previous.isLowercase || previous.isNumber { words.append("") }
        words[words.count - 1].append(character)
      }
      previous = character
    }
    return words.filter { !$0.isEmpty }
  }

  private static func violations(_ file: TreeFile, about words: [String], _ message: (String) -> String?) -> [Violation]
  {
    guard words.contains(where: file.text.mentions) else { return [] }
    return file.lines.enumerated().compactMap { index, line in message(line).map { file.violation(index + 1, $0) } }
  }
}
