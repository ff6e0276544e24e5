/// The compiler from a regular expression's syntax tree to Pike VM instructions.
///
/// Counted repetitions such as `x{2,5}` are unrolled, so the compiler enforces a limit on the program size.
struct Compiler {
  let sizeLimit: Int
  private(set) var instructions: [CompiledPattern.Instruction] = []
  /// The character classes, which `set` instructions refer to by index.
  private(set) var sets: [ScalarSet] = []
  /// The program size so far: the number of instructions plus the number of character class ranges.
  private(set) var size = 0

  init(sizeLimit: Int) { self.sizeLimit = sizeLimit }

  mutating func emit(_ instruction: CompiledPattern.Instruction) throws(PatternError) {
    try addToSize(by: 1)
    instructions.append(instruction)
  }

  private mutating func addToSize(by amount: Int) throws(PatternError) {
    size += amount
    guard size <= sizeLimit else { throw PatternError(.programTooLarge, at: 0) }
  }

  mutating func compile(_ node: PatternNode) throws(PatternError) {
    switch node {
    case .empty: break
    case .scalar(let scalar, let foldsCase): try emit(foldsCase ? .caseInsensitiveScalar(scalar) : .scalar(scalar))
    case .any(let includingLineFeed): try emit(includingLineFeed ? .anyScalar : .notLineFeed)
    case .assertion(let assertion): try emit(.assert(assertion))
    case .set(let set):
      try addToSize(by: set.rangeCount)
      try emit(.set(Int32(sets.count)))
      sets.append(set)
    case .group(let number, let content):
      try emit(.save(Int32(2 * number)))
      try compile(content)
      try emit(.save(Int32(2 * number + 1)))
    case .sequence(let parts): for part in parts { try compile(part) }
    case .alternation(let branches): try emitAlternation(branches)
    case .repetition(let content, let minimum, let maximum, let isGreedy):
      try emitRepetition(content, minimum: minimum, maximum: maximum, isGreedy: isGreedy)
    }
  }

  /// Emits an alternation such as `a|b|c`. Each branch but the last is preceded by a split, which tries that branch
  /// first and the next branch second. It is followed by a jump to the end of the alternation.
  private mutating func emitAlternation(_ branches: [PatternNode]) throws(PatternError) {
    var exitJumps: [Int] = []
    for branch in branches.dropLast() {
      let split = try reserveInstruction()
      try compile(branch)
      exitJumps.append(try reserveInstruction())
      instructions[split] = splitInstruction(split, isGreedy: true)
    }
    if let last = branches.last { try compile(last) }
    for end in exitJumps { instructions[end] = .jump(nextPC) }
  }

  /// Emits `x{minimum,maximum}`, where `x` is `content`. A nil `maximum` means no upper bound.
  private mutating func emitRepetition(
    _ content: PatternNode, minimum: Int, maximum: Int?, isGreedy: Bool
  ) throws(PatternError) {
    var block: Range<Int>?
    guard let maximum else {
      for _ in 0..<max(0, minimum - 1) { try emitCopy(content, &block) }
      return try emitLoop(content, &block, isOptional: minimum == 0, isGreedy: isGreedy)
    }
    for _ in 0..<minimum { try emitCopy(content, &block) }
    // Each optional copy is nested in the previous one: `x{0,2}` compiles as `(?:x(?:x)?)?`.
    var splits: [Int] = []
    for _ in minimum..<maximum {
      splits.append(try reserveInstruction())
      try emitCopy(content, &block)
    }
    for split in splits { instructions[split] = splitInstruction(split, isGreedy: isGreedy) }
  }

  /// Emits one copy of a repeated subexpression.
  ///
  /// If `block` is nil, compiles `content` and stores the range of its instructions in `block`. If `block` is set,
  /// copies the instructions in that range. A subexpression is thus compiled only once, however often it repeats, and
  /// all copies use the same entries of `sets`.
  private mutating func emitCopy(_ content: PatternNode, _ block: inout Range<Int>?) throws(PatternError) {
    guard let block else {
      let start = instructions.count
      try compile(content)
      block = start..<instructions.count
      return
    }
    // Every jump or split in the block targets an instruction inside the block or right after it, so all targets move
    // by the same distance as the block.
    let shift = nextPC - Int32(block.lowerBound)
    for pc in block { try emit(instructions[pc].relocated(by: shift)) }
  }

  /// Emits `x+`, where `x` is `content`, or `x*` if `isOptional` is true.
  ///
  /// `x*` is compiled as `(?:x+)?`, not as the textbook loop that jumps back to a split before `x`. If `x` can match
  /// the empty string, the textbook loop would prefer a different match than Perl does.
  private mutating func emitLoop(
    _ content: PatternNode, _ block: inout Range<Int>?, isOptional: Bool, isGreedy: Bool
  ) throws(PatternError) {
    let split: Int? = isOptional ? try reserveInstruction() : nil
    let start = nextPC
    try emitCopy(content, &block)
    let end = nextPC + 1
    try emit(isGreedy ? .split(start, end) : .split(end, start))
    if let split { instructions[split] = splitInstruction(split, isGreedy: isGreedy) }
  }

  /// The program counter (index) of the next instruction to be emitted.
  private var nextPC: Int32 { Int32(instructions.count) }

  /// Returns the split instruction to store at the reserved index `split`. Its two targets are the instruction right
  /// after that index and `nextPC`, which skips everything emitted since the reservation. A greedy split prefers the
  /// former target, a lazy split the latter.
  private func splitInstruction(_ split: Int, isGreedy: Bool) -> CompiledPattern.Instruction {
    isGreedy ? .split(Int32(split + 1), nextPC) : .split(nextPC, Int32(split + 1))
  }

  /// Emits a placeholder for an instruction whose target is not known yet, and returns its index for backpatching.
  private mutating func reserveInstruction() throws(PatternError) -> Int {
    try emit(.match)
    return instructions.count - 1
  }
}
