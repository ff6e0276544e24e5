/// An error that rejects a regular expression at compile time or aborts a search.
package struct PatternError: Error, Equatable, Sendable {
  package enum Code: String, Sendable {
    case backreference, lookAround, atomicGroup, possessive, unknownGroup
    case unknownEscape, badCodePoint, trailingBackslash
    case unclosedGroup, unopenedGroup, unclosedClass, posixClass, badRange
    case nothingToRepeat, badRepeat, repeatTooLarge
    case badName, duplicateName, tooManyGroups
    case patternTooLong, programTooLarge, nestedTooDeep
    case tooManySteps
  }

  package let code: Code
  /// The UTF-8 offset of the error in the pattern. For `tooManySteps`, it is the offset reached in the searched text.
  /// For `programTooLarge`, it is always 0.
  package let offset: Int

  package init(_ code: Code, at offset: Int) {
    self.code = code
    self.offset = offset
  }

  /// The error message, including any suggested fix, without the offset.
  package var message: String {
    switch code {
    case .backreference: "back-references are not supported: they cannot be matched in linear time"
    case .lookAround: "look-ahead and look-behind are not supported: capture what surrounds the part instead"
    case .atomicGroup: "atomic groups are not supported, nor needed: this engine never backtracks"
    case .possessive: "possessive quantifiers are not supported, nor needed: this engine never backtracks"
    case .unknownGroup: "unknown group type; supported: (…), (?:…), (?<name>…), (?P<name>…), (?i), (?i:…)"
    case .unknownEscape: "unknown escape; write a literal backslash as \\\\"
    case .badCodePoint: "expected the hexadecimal digits of a Unicode scalar, as \\x41, \\u00e9 or \\u{1f600}"
    case .trailingBackslash: "trailing backslash"
    case .unclosedGroup: "a group is never closed; write a literal parenthesis as \\("
    case .unopenedGroup: "unmatched closing parenthesis; write a literal one as \\)"
    case .unclosedClass: "a character class is never closed; write a literal bracket as \\["
    case .posixClass: "POSIX classes are not supported; write \\w, \\d, \\s or the ranges"
    case .badRange: "a range in a character class must be two characters in ascending order"
    case .nothingToRepeat: "nothing to repeat"
    case .badRepeat: "a repetition's minimum exceeds its maximum"
    case .repeatTooLarge: "a repetition count may be at most \(PatternLimits.maxRepeatCount)"
    case .badName: "a group name must consist of letters, digits and _ and not start with a digit"
    case .duplicateName: "duplicate group name"
    case .tooManyGroups: "more than \(PatternLimits.maxGroups) capturing groups; use (?:…) for the others"
    case .patternTooLong: "a pattern may have at most \(PatternLimits.maxPatternBytes) bytes"
    case .programTooLarge: "repetitions make the pattern too large: use smaller counts, * or +"
    case .nestedTooDeep: "groups may be nested at most \(PatternLimits.maxNestingDepth) deep"
    case .tooManySteps: "the search exceeded its step limit: simplify the pattern or shorten the text"
    }
  }
}

extension PatternError: CustomStringConvertible {
  package var description: String { "\(message) (at byte \(offset))" }
}
