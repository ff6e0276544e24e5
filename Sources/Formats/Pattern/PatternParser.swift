/// A recursive descent parser for regular expressions. It accepts a subset of Perl syntax that can be matched in linear
/// time.
struct PatternParser {
  /// The flags set by `(?i)`, `(?m)` and `(?s)`, which apply until the end of the enclosing group.
  struct Flags {
    var foldsCase = false
    /// Whether `^` and `$` match at the start and end of every line.
    var isMultiline = false
    /// Whether `.` also matches a line feed.
    var dotMatchesLineFeed = false
  }

  private let scalars: [Unicode.Scalar]
  /// The index in `scalars` of the next scalar to parse.
  private(set) var position = 0
  var flags = Flags()
  /// The names of the capturing groups by group number. Group 0 is the whole match and has no name.
  private(set) var groupNames: [String?] = [nil]

  static func parse(_ text: String) throws(PatternError) -> (node: PatternNode, groupNames: [String?]) {
    guard text.utf8.count <= PatternLimits.maxPatternBytes else {
      throw PatternError(.patternTooLong, at: PatternLimits.maxPatternBytes)
    }
    var parser = PatternParser(scalars: Array(text.unicodeScalars))
    let node = try parser.alternation(depth: 0)
    guard parser.next == nil else { throw parser.error(.unopenedGroup) }
    return (node, parser.groupNames)
  }

  private init(scalars: [Unicode.Scalar]) { self.scalars = scalars }

  // MARK: Alternations, sequences and atoms

  mutating func alternation(depth: Int) throws(PatternError) -> PatternNode {
    guard depth <= PatternLimits.maxNestingDepth else { throw error(.nestedTooDeep) }
    var branches = [try sequence(depth: depth)]
    while consume("|") { branches.append(try sequence(depth: depth)) }
    return branches.count == 1 ? branches[0] : .alternation(branches)
  }

  private mutating func sequence(depth: Int) throws(PatternError) -> PatternNode {
    var parts: [PatternNode] = []
    while let scalar = next, scalar != "|", scalar != ")" {
      let start = position
      guard try quantifier() == nil else { throw error(.nothingToRepeat, at: start) }
      let part = try atom(depth: depth)
      parts.append(try repeated(part))
    }
    return parts.count == 1 ? parts[0] : parts.isEmpty ? .empty : .sequence(parts)
  }

  private mutating func atom(depth: Int) throws(PatternError) -> PatternNode {
    let start = position
    switch advance() {
    case "(": return try group(from: start, depth: depth)
    case "[": return try set(from: start)
    case "\\": return try escape(from: start)
    case ".": return .any(includingLineFeed: flags.dotMatchesLineFeed)
    case "^": return .assertion(flags.isMultiline ? .lineStart : .textStart)
    case "$": return .assertion(flags.isMultiline ? .lineEnd : .textEndOrLastLineFeed)
    case let scalar: return literal(scalar.value)
    }
  }

  /// Returns the node for a literal character. Under `(?i)`, a character with case variants is stored in lowercase.
  func literal(_ scalar: UInt32) -> PatternNode {
    let hasCase = flags.foldsCase && (CaseMapping.lower(scalar) != scalar || CaseMapping.upper(scalar) != scalar)
    return .scalar(hasCase ? CaseMapping.lower(scalar) : scalar, foldsCase: hasCase)
  }

  // MARK: Scanning

  var next: Unicode.Scalar? { position < scalars.count ? scalars[position] : nil }

  func isNext(_ text: String) -> Bool { scalars[position...].starts(with: text.unicodeScalars) }

  /// Consumes and returns the next scalar. The input must not be at its end.
  @discardableResult
  mutating func advance() -> Unicode.Scalar {
    defer { position += 1 }
    return scalars[position]
  }

  /// Consumes `text` if it comes next, and returns whether it did.
  mutating func consume(_ text: String) -> Bool {
    guard isNext(text) else { return false }
    position += text.unicodeScalars.count
    return true
  }

  mutating func rewind(to position: Int) { self.position = position }

  /// Registers a capturing group whose opening parenthesis is at `start`, and returns its group number.
  mutating func openGroup(name: String?, from start: Int) throws(PatternError) -> Int {
    guard groupNames.count <= PatternLimits.maxGroups else { throw error(.tooManyGroups, at: start) }
    if let name, groupNames.contains(name) { throw error(.duplicateName, at: start) }
    groupNames.append(name)
    return groupNames.count - 1
  }

  /// Returns an error located at `position`, an index in `scalars` that defaults to the current position. The error
  /// reports that location as a UTF-8 offset.
  func error(_ code: PatternError.Code, at position: Int? = nil) -> PatternError {
    let prefix = scalars[..<(position ?? self.position)]
    return PatternError(code, at: prefix.reduce(0) { $0 + UTF8.width($1) })
  }
}
