/// A character class: the set of Unicode scalars that `[…]`, `\d`, `\w` or `\s` matches.
///
/// ASCII is looked up in a bitmap. Other scalars use a binary search over the ranges, so a class of 2,000 characters
/// costs about a dozen comparisons.
struct ScalarSet: Sendable {
  /// The ranges and Perl classes listed in a character class, before negation and case folding are applied.
  struct Members: Sendable {
    var ranges: [ClosedRange<UInt32>] = []
    var classes: PerlClassBits = []
  }

  /// The ASCII characters that the set matches, with case folding and negation already applied.
  let ascii: ASCIISet
  /// The ranges in ascending order. No two overlap or are adjacent.
  private let ranges: [ClosedRange<UInt32>]
  private let classes: PerlClassBits
  private let isNegated: Bool
  /// Whether a scalar also matches if its lowercase or uppercase form is in the set.
  let foldsCase: Bool

  init(_ members: Members, isNegated: Bool, foldsCase: Bool) {
    classes = members.classes
    self.isNegated = isNegated
    self.foldsCase = foldsCase
    ranges = Self.merged(members.ranges)
    var ascii = ASCIISet(classes)
    for range in ranges { ascii.insert(range) }
    if foldsCase { ascii.insertOtherCases() }
    if isNegated { ascii.invert() }
    self.ascii = ascii
  }

  /// Returns the set for a Perl class such as `\d` or, if `isNegated` is true, for its negation, such as `\D`.
  static func perlClass(_ kind: PerlClass, isNegated: Bool) -> ScalarSet {
    ScalarSet(Members(classes: kind.bit(isNegated: isNegated)), isNegated: false, foldsCase: false)
  }

  /// The number of ranges after merging, as a measure of the set's memory use.
  var rangeCount: Int { ranges.count }

  /// Whether the set includes a Perl class, so that testing a non-ASCII character requires `InputCharacter.classes`.
  var needsPerlClasses: Bool { !classes.isEmpty }

  /// The cost of testing a non-ASCII character, in steps of the search's work budget (see `PikeVM`). Each comparison of
  /// the binary search is one step. With case folding, the character, its lowercase form and its uppercase form each
  /// take a binary search.
  var lookupSteps: Int { (1 + (Int.bitWidth - ranges.count.leadingZeroBitCount)) * (foldsCase ? 3 : 1) }

  func contains(_ character: InputCharacter) -> Bool {
    character.scalar < 0x80 ? ascii.contains(character.scalar) : isMember(character) != isNegated
  }

  /// Returns whether a non-ASCII character is in the ranges or Perl classes. This applies `foldsCase`, but not
  /// `isNegated`.
  private func isMember(_ character: InputCharacter) -> Bool {
    if !classes.isDisjoint(with: foldsCase ? character.foldedClasses : character.classes) { return true }
    if inRanges(character.scalar) { return true }
    guard foldsCase else { return false }
    return (character.lower != character.scalar && inRanges(character.lower))
      || (character.upper != character.scalar && inRanges(character.upper))
  }

  private func inRanges(_ scalar: UInt32) -> Bool {
    var low = 0
    var high = ranges.count
    while low < high {
      let middle = (low &+ high) / 2
      if ranges[middle].upperBound < scalar { low = middle &+ 1 } else { high = middle }
    }
    return low < ranges.count && ranges[low].lowerBound <= scalar
  }

  private static func merged(_ ranges: [ClosedRange<UInt32>]) -> [ClosedRange<UInt32>] {
    guard ranges.count > 1 else { return ranges }
    var merged: [ClosedRange<UInt32>] = []
    for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
      if let last = merged.last, range.lowerBound <= last.upperBound + 1 {
        merged[merged.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
      } else {
        merged.append(range)
      }
    }
    return merged
  }
}
