@testable import Pattern

/// A reference matcher that backtracks over the syntax tree as Perl does: slow, but obviously correct.
/// Tests/Fuzzing/fuzz also compiles this file.
struct NaiveMatcher {
  typealias Groups = [Range<Int>?]

  let scalars: [UInt32]
  let bytes: [UInt8]
  let groupCount: Int
  /// The byte offset of each scalar, followed by the offset of the end of the text.
  let offsets: [Int]
  private let stepBudget: Timeout

  /// A budget of match attempts, because backtracking can take exponential time.
  final class Timeout {
    private(set) var left: Int

    init(_ tries: Int) { left = tries }

    var isOver: Bool { left <= 0 }
    func lose() { left -= 1 }
  }

  init(_ text: String, groupCount: Int, stepBudget: Timeout = Timeout(.max)) {
    self.stepBudget = stepBudget
    scalars = text.unicodeScalars.map(\.value)
    bytes = Array(text.utf8)
    self.groupCount = groupCount
    offsets = text.unicodeScalars.reduce(into: [0]) { $0.append($0.last! + UTF8.width($1)) }
  }

  /// Returns the groups of the leftmost match. The result is meaningless if `stepBudget` is exhausted.
  func firstMatch(_ node: PatternNode) -> Groups? {
    let none = Groups(repeating: nil, count: groupCount + 1)
    for start in 0...scalars.count {
      let found = match(node, start, none) { end, groups in
        var groups = groups
        groups[0] = offsets[start]..<offsets[end]
        return groups
      }
      if let found { return found }
    }
    return nil
  }

  private func match(
    _ node: PatternNode, _ place: Int, _ groups: Groups, _ rest: (Int, Groups) -> Groups?
  ) -> Groups? {
    stepBudget.lose()
    if stepBudget.isOver { return nil }
    switch node {
    case .empty: return rest(place, groups)
    case .scalar, .set, .any:
      guard place < scalars.count, Self.takes(scalars[place], node) else { return nil }
      return rest(place + 1, groups)
    case .assertion(let assertion):
      return assertion.holds(at: offsets[place], in: bytes.span) ? rest(place, groups) : nil
    case .group(let number, let content):
      return match(content, place, groups) { end, groups in
        var groups = groups
        groups[number] = offsets[place]..<offsets[end]
        return rest(end, groups)
      }
    case .sequence(let parts): return sequence(parts[...], place, groups, rest)
    case .alternation(let branches):
      for branch in branches { if let found = match(branch, place, groups, rest) { return found } }
      return nil
    case .repetition(let content, let least, let most, let isGreedy):
      return loop(content, least, most, isGreedy, place, groups, rest)
    }
  }

  private func sequence(
    _ parts: ArraySlice<PatternNode>, _ place: Int, _ groups: Groups, _ rest: (Int, Groups) -> Groups?
  ) -> Groups? {
    guard let first = parts.first else { return rest(place, groups) }
    return match(first, place, groups) { sequence(parts.dropFirst(), $0, $1, rest) }
  }

  private func loop(
    _ content: PatternNode, _ least: Int, _ most: Int?, _ isGreedy: Bool, _ place: Int, _ groups: Groups,
    _ rest: (Int, Groups) -> Groups?
  ) -> Groups? {
    func once() -> Groups? {
      if let most, most == 0 { return nil }
      return match(content, place, groups) { end, groups in
        // Stop after an empty iteration, which would otherwise repeat forever.
        if end == place, least <= 1 { return rest(end, groups) }
        return loop(content, max(0, least - 1), most.map { $0 - 1 }, isGreedy, end, groups, rest)
      }
    }
    if least > 0 { return once() }
    return isGreedy ? once() ?? rest(place, groups) : rest(place, groups) ?? once()
  }

  private static func takes(_ scalar: UInt32, _ node: PatternNode) -> Bool {
    switch node {
    case .scalar(let wanted, let foldsCase): (foldsCase ? CaseMapping.lower(scalar) : scalar) == wanted
    case .set(let set): set.contains(InputCharacter(scalar, foldsCase: true, needsPerlClasses: true))
    case .any(let includingLineFeed): includingLineFeed || scalar != 0x0a
    default: false
    }
  }
}

extension PatternNode {
  /// Whether the pattern repeats a subexpression that can match the empty string. For such loops, this engine's match
  /// priority can differ from a backtracking matcher's.
  var hasNullableLoop: Bool {
    switch self {
    case .empty, .assertion, .scalar, .set, .any: false
    case .group(_, let content): content.hasNullableLoop
    case .sequence(let parts), .alternation(let parts): parts.contains(where: \.hasNullableLoop)
    case .repetition(let content, _, let most, _):
      content.hasNullableLoop || (content.isNullable && most != 1)
    }
  }
}
