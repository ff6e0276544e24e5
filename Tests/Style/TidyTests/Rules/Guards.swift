/// Style rules that require a comment where the compiler cannot check safety. Unchecked concurrency must state what
/// guards it, and a stored unsafe pointer must state its owner or lifetime.
enum Guards {
  /// How many lines above and below a declaration's first line are searched for the comment.
  static let linesAbove = 14
  static let linesBelow = 4

  static func unchecked(_ file: TreeFile) -> [Violation] {
    guard file.path.hasPrefix("Sources/") else { return [] }
    return file.violations(
      aboutCode: { $0.mentions("@unchecked Sendable") || $0.mentions("nonisolated(unsafe)") },
      without: ["guard"],
      text: "the compiler no longer checks this: say in a comment what does (\"Guarded by: the loop's thread; …\")")
  }

  /// Reports variables and constants that store an unsafe pointer without a comment. Closure parameters are exempt.
  static func pointers(_ file: TreeFile) -> [Violation] {
    guard file.path.hasPrefix("Sources/") else { return [] }
    return file.violations(
      aboutCode: storesPointer,
      without: ["guard", "own", "valid", "live", "free", "dealloc", "outlive"],
      text: "a kept pointer: say in a comment who owns the memory and until when it is valid")
  }

  private static func storesPointer(_ line: String) -> Bool {
    guard line.mentions("Unsafe"), let range = line.firstRange(of: "Unsafe") else { return false }
    let rest = line[range.lowerBound...].prefix { $0.isLetter }
    guard rest.hasSuffix("Pointer") else { return false }
    // In a declaration, the pointer's type or initializer directly follows the variable's name.
    let words = line[..<range.lowerBound].split(separator: " ")
    guard let keywordIndex = words.lastIndex(where: { $0 == "let" || $0 == "var" }) else { return false }
    let between = words[(keywordIndex + 1)...]
    return between.count == 1 || (between.count == 2 && (between.last == "=" || between.last == "["))
  }
}

extension TreeFile {
  /// Reports each matching line of code that has none of `words` in a nearby comment.
  fileprivate func violations(
    aboutCode matches: (String) -> Bool, without words: [String], text: String
  ) -> [Violation] {
    guard let swift else { return [] }
    return swift.code.indices.compactMap { index in
      guard matches(swift.code[index]) else { return nil }
      let first = max(0, index - Guards.linesAbove)
      let last = min(swift.comments.count - 1, index + Guards.linesBelow)
      let near = swift.comments[first...last].joined(separator: " ").lowercased()
      return words.contains { near.contains($0) } ? nil : violation(index + 1, text)
    }
  }
}
