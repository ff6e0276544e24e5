/// A set of byte values, stored as a 256-bit bitmap.
struct ByteSet: Sendable {
  private var words: [4 of UInt64] = [0, 0, 0, 0]

  mutating func insert(_ set: ASCIISet) {
    words[0] |= set.words.low
    words[1] |= set.words.high
  }

  mutating func insertNonASCII() {
    words[2] = .max
    words[3] = .max
  }

  mutating func insert(_ byte: UInt8) { words[Int(byte >> 6)] |= 1 << UInt64(byte & 63) }

  @inline(__always)
  func contains(_ byte: UInt8) -> Bool { words[Int(byte >> 6)] >> UInt64(byte & 63) & 1 == 1 }
}

/// An analysis of the bytes that a match of a regular expression can begin with. When no partial match is in progress,
/// `PikeVM` skips ahead to the next such byte.
enum FirstBytes {
  /// Computes how a match can begin, by following all paths from the start of `program` that consume no input.
  ///
  /// - Returns: `bytes` includes every byte that a match can begin with, and is nil if a match can be empty.
  ///   `isAnchored` is true if a match can begin only at the start of the text.
  static func of(_ program: CompiledPattern) -> (bytes: ByteSet?, isAnchored: Bool) {
    var bytes: ByteSet? = ByteSet()
    var isAnchored = true
    // This is a depth-first search. A state is an instruction index (`pc`) and whether the path to it has passed a
    // start-of-text anchor, so `seen` has two entries per instruction.
    var seen = [Bool](repeating: false, count: 2 * program.instructions.count)
    var stack = [(pc: 0, isAfterStartAnchor: false)]
    while let (pc, isAfterStartAnchor) = stack.popLast() {
      let state = 2 * pc + (isAfterStartAnchor ? 1 : 0)
      if seen[state] { continue }
      seen[state] = true
      switch program.instructions[pc] {
      case .split(let first, let second):
        stack += [(Int(first), isAfterStartAnchor), (Int(second), isAfterStartAnchor)]
      case .jump(let target): stack.append((Int(target), isAfterStartAnchor))
      case .save: stack.append((pc + 1, isAfterStartAnchor))
      case .assert(.textStart): stack.append((pc + 1, true))
      case .assert: stack.append((pc + 1, isAfterStartAnchor))
      case .match:
        bytes = nil
        isAnchored = isAnchored && isAfterStartAnchor
      case let consuming:
        add(consuming, of: program, to: &bytes)
        isAnchored = isAnchored && isAfterStartAnchor
      }
    }
    return (bytes, isAnchored)
  }

  /// Adds to `bytes` the first UTF-8 byte of each character that `instruction` can match. The result may include
  /// non-ASCII bytes that cannot match.
  private static func add(
    _ instruction: CompiledPattern.Instruction, of program: CompiledPattern, to bytes: inout ByteSet?
  ) {
    // A case-sensitive literal has exactly one first byte. U+FFFD is the exception, because it also matches any invalid
    // byte.
    if case .scalar(let scalar) = instruction, scalar != DecodedScalar.replacement {
      if let first = Unicode.Scalar(scalar).flatMap({ UTF8.encode($0) })?.first { bytes?.insert(first) }
      return
    }
    bytes?.insert(program.asciiMatched(by: instruction))
    // Conservatively accept all non-ASCII bytes, since a precise set is not worth computing.
    bytes?.insertNonASCII()
  }
}
