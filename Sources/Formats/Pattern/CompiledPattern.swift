/// A regular expression compiled to a program for the Pike VM in `PikeVM`.
struct CompiledPattern: Sendable {
  /// An instruction of the VM. A "thread" is one path of execution through the program, not an operating system thread.
  ///
  /// The instructions that match a Unicode scalar consume it and continue at the next instruction, or kill the thread
  /// on a mismatch.
  enum Instruction: Sendable {
    /// Matches the given scalar.
    case scalar(UInt32)
    /// Matches a scalar case-insensitively. The operand is lowercase.
    case caseInsensitiveScalar(UInt32)
    /// Matches any scalar except a line feed.
    case notLineFeed
    /// Matches any scalar.
    case anyScalar
    /// Matches a scalar of the character class at this index in `sets`.
    case set(Int32)
    /// Forks the thread to continue at both targets. The first has the higher priority.
    case split(Int32, Int32)
    case jump(Int32)
    /// Saves the input offset in a capture slot. Slot 2n is the start of group n, and slot 2n + 1 is its end.
    case save(Int32)
    /// Kills the thread unless the assertion holds at the current input offset.
    case assert(PatternNode.Assertion)
    /// Reports that the whole pattern has matched.
    case match

    /// Returns this instruction relocated by `shift`, with its jump targets adjusted.
    func relocated(by shift: Int32) -> Instruction {
      switch self {
      case .split(let first, let second): .split(first + shift, second + shift)
      case .jump(let target): .jump(target + shift)
      default: self
      }
    }
  }

  let instructions: [Instruction]
  /// The character classes of the pattern.
  let sets: [ScalarSet]
  /// The ASCII bitmap of each entry in `sets`, at the same index. Almost all input is ASCII, and a bitmap is much
  /// cheaper to access than the full set.
  let asciiSets: [ASCIISet]
  /// The number of instructions plus the number of ranges in all character classes, as a measure of memory use.
  let size: Int
  /// Whether any part of the pattern is case-insensitive, so that matching needs the lowercase and uppercase forms of
  /// each input character.
  let foldsCase: Bool
  /// Whether matching needs to know which Perl classes (`\d`, `\w`, `\s`) each input character belongs to.
  let needsPerlClasses: Bool
  /// The maximum number of threads at one input offset. It equals the number of instructions at which a thread can
  /// stop: those that consume a scalar, and `match`.
  let maxThreadCount: Int
  /// Whether a match can begin only at the start of the text.
  private(set) var isAnchored = false
  /// A set that includes every byte that a match can begin with, or nil if a match can be empty. `PikeVM` uses it to
  /// skip offsets at which no match can begin.
  private(set) var firstBytes: ByteSet?

  /// Compiles a syntax tree.
  ///
  /// - Throws: `programTooLarge` if `size` would exceed `sizeLimit`.
  init(_ node: PatternNode, sizeLimit: Int) throws(PatternError) {
    var compiler = Compiler(sizeLimit: sizeLimit)
    try compiler.compile(.group(0, node))
    try compiler.emit(.match)
    instructions = compiler.instructions
    sets = compiler.sets
    size = compiler.size
    asciiSets = sets.map(\.ascii)
    foldsCase =
      sets.contains(where: \.foldsCase)
      || instructions.contains { if case .caseInsensitiveScalar = $0 { true } else { false } }
    needsPerlClasses = sets.contains(where: \.needsPerlClasses)
    maxThreadCount = instructions.count { instruction in
      switch instruction {
      case .scalar, .caseInsensitiveScalar, .notLineFeed, .anyScalar, .set, .match: true
      case .split, .jump, .save, .assert: false
      }
    }
    (firstBytes, isAnchored) = FirstBytes.of(self)
  }

  /// Returns the ASCII characters that `instruction` matches.
  func asciiMatched(by instruction: Instruction) -> ASCIISet {
    var matched = ASCIISet([])
    switch instruction {
    case .scalar(let scalar): matched.insert(scalar...scalar)
    case .caseInsensitiveScalar(let scalar):
      matched.insert(scalar...scalar)
      matched.insertOtherCases()
    case .set(let number): matched = asciiSets[Int(number)]
    case .anyScalar: matched.invert()
    case .notLineFeed:
      matched.insert(0x0a...0x0a)
      matched.invert()
    case .split, .jump, .save, .assert, .match: break
    }
    return matched
  }
}
