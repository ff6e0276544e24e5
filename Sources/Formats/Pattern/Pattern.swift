/// A compiled regular expression. A search takes time linear in the length of the text and is limited by a work budget,
/// so no pattern or input can stall an event loop.
///
/// The syntax is `.`, `[a-z]`, `[^…]`, `\d \w \s \b` and their negations, `^ $ \A \z`, `(…)`, `(?:…)`, `(?<name>…)`,
/// `|`, `* + ? {m,n}` and their non-greedy forms, `(?i)`, `(?m)`, `(?s)` and `\n \t \r \f \v \xhh \uhhhh \u{…}`.
///
/// Matching operates on Unicode scalars and has Perl's leftmost-first semantics, with two differences:
/// - Perl leaves a loop as soon as an iteration matches the empty string. This engine stays in the loop if the body has
///   other alternatives to try.
/// - `\Z` matches only at the very end of the text, as in Python. In Perl it also matches before a final line feed, as
///   `$` does in both Perl and this engine.
package struct Pattern: Sendable {
  /// The source text of the pattern.
  package let text: String
  /// The names of the capturing groups by group number, with nil for an unnamed group. Group 0 is the whole match.
  package let groupNames: [String?]
  private let program: CompiledPattern

  /// Parses and compiles `text`.
  ///
  /// - Parameter sizeLimit: The maximum allowed `size`.
  /// - Throws: `PatternError` if the syntax is invalid, if the pattern exceeds `sizeLimit` or `PatternLimits`, or if it
  ///   uses a feature that this linear-time engine lacks, such as backreferences or lookaround.
  package init(_ text: String, sizeLimit: Int = PatternLimits.maxProgramSize) throws(PatternError) {
    let (node, groupNames) = try PatternParser.parse(text)
    self.text = text
    self.groupNames = groupNames
    program = try CompiledPattern(node, sizeLimit: sizeLimit)
  }

  /// The program size: the number of instructions and character class ranges, which take about 12 bytes each.
  package var size: Int { program.size }

  /// The number of capturing groups, not counting the whole match.
  package var groupCount: Int { groupNames.count - 1 }

  /// Returns the leftmost match with the ranges of its capturing groups, or nil if there is no match.
  ///
  /// - Parameters:
  ///   - bytes: The UTF-8 text, which must be shorter than 2 GiB. Each invalid byte is matched as U+FFFD.
  ///   - start: The earliest offset at which a match may begin. `^` and `\b` still see the text before that offset.
  ///   - groups: The highest group number to capture, or nil for all groups. With 0, only the range of the whole match
  ///     is captured. Capturing fewer groups is faster.
  ///   - stepsLeft: The work budget, in steps (VM instructions executed). Each scalar of the text typically uses a few
  ///     steps. The search subtracts the steps that it uses, so several searches can share one budget.
  /// - Throws: `tooManySteps` if the budget is exhausted.
  package func firstMatch(
    in bytes: Span<UInt8>, from start: Int = 0, groups: Int? = nil, stepsLeft: inout Int
  ) throws(PatternError) -> PatternMatch? {
    precondition(bytes.count < Int(Int32.max) && start <= bytes.count, "a text of \(bytes.count) bytes from \(start)")
    let capturedGroupCount = min(groups ?? groupCount, groupCount)
    var machine = PikeVM(program, slotCount: 2 * (capturedGroupCount + 1), steps: stepsLeft)
    defer { stepsLeft = machine.stepsLeft }
    return try machine.search(bytes, from: start).map { PatternMatch(slots: $0) }
  }

  /// Returns the leftmost match, using a budget of `steps` for this search alone.
  package func firstMatch(
    in bytes: Span<UInt8>, from start: Int = 0, groups: Int? = nil, steps: Int = PatternLimits.defaultStepBudget
  ) throws(PatternError) -> PatternMatch? {
    var stepsLeft = steps
    return try firstMatch(in: bytes, from: start, groups: groups, stepsLeft: &stepsLeft)
  }

  /// Returns whether the pattern matches anywhere in `bytes`.
  package func matches(_ bytes: Span<UInt8>, steps: Int = PatternLimits.defaultStepBudget) throws(PatternError) -> Bool
  {
    try firstMatch(in: bytes, groups: 0, steps: steps) != nil
  }
}

/// The result of a successful search, as byte ranges from the start of the text.
package struct PatternMatch: Sendable, Equatable {
  /// The range of each captured group by group number, with nil for a group that did not participate in the match.
  /// Group 0 is the whole match.
  package let groups: [Range<Int>?]

  /// Creates a match from the VM's capture slots: the start and end offset of each group in turn, or -1 if unset.
  init(slots: [Int32]) {
    groups = stride(from: 0, to: slots.count, by: 2).map { slot in
      let start = Int(slots[slot])
      let end = Int(slots[slot + 1])
      return start >= 0 && end >= start ? start..<end : nil
    }
  }

  /// The range of the whole match.
  package var range: Range<Int> { groups[0] ?? 0..<0 }
}
