/// A Pike VM, which runs all threads of a regular expression program in lockstep, one input scalar at a time. A thread
/// is one path of execution through the program, not an operating system thread. See Russ Cox, "Regular Expression
/// Matching: the Virtual Machine Approach" (2009).
///
/// Threads are kept in priority order. Each has its own capture slots, which hold the start and end offsets of the
/// capturing groups. At most one thread exists per instruction, so each instruction runs at most once per input scalar,
/// whatever the pattern.
///
/// A search has a work budget that is counted in steps. A step is the execution of one instruction and takes a few
/// nanoseconds. Other work, such as a Unicode table lookup, is charged as the number of steps that would take about as
/// long.
struct PikeVM {
  /// The number of bytes that `skip` scans in about the time of one step.
  private static let skippedBytesPerStep = 16
  /// The number of 32-bit words that can be initialized, or copied for a thread, in about the time of one step.
  private static let wordsPerStep = 8
  /// The fixed setup cost of a search, in steps. It accounts for about six heap allocations.
  private static let setupSteps = 32

  private let program: CompiledPattern
  private let slotCount: Int
  /// The cost, in steps, of copying the capture slots of a thread that is added to `next`.
  private let slotCopySteps: Int
  /// The remaining step budget of the search.
  private(set) var stepsLeft: Int
  /// The threads at the current input position (`clist` in Cox's article).
  private var current: ThreadList
  /// The threads at the next input position (`nlist` in Cox's article).
  private var next: ThreadList
  /// For each instruction, the last value of `generation` at which a thread reached it. `generation` is incremented for
  /// each input scalar, so this array never needs to be cleared.
  private var seen: [UInt32]
  private var generation: UInt32 = 1
  private var stack: [StackFrame] = []
  /// The cached result of the last lookup in each character class. An entry is the `generation` of the lookup shifted
  /// left by one, with the low bit set if the character matched.
  private var classLookupCache: [UInt64]
  /// The offset of the last word boundary test and whether a boundary is there, cached for other threads at the same
  /// offset.
  private var wordBoundaryCache = (offset: -1, isBoundary: false)
  /// The capture slots of the thread that `follow` is advancing, with -1 for an unset slot.
  private var captured: [Int32]
  /// The capture slots of the best match so far.
  private var match: [Int32]
  private var hasMatched = false

  /// Creates a VM for one search.
  ///
  /// - Parameters:
  ///   - slotCount: The number of capture slots to track. Each slot adds to the cost of every thread.
  ///   - steps: The work budget.
  init(_ program: CompiledPattern, slotCount: Int, steps: Int) {
    self.program = program
    self.slotCount = slotCount
    stepsLeft = steps
    current = ThreadList(capacity: program.maxThreadCount, slotCount: slotCount)
    next = current
    seen = [UInt32](repeating: 0, count: program.instructions.count)
    captured = [Int32](repeating: -1, count: slotCount)
    match = captured
    classLookupCache = [UInt64](repeating: 0, count: program.sets.count)
    let words = program.instructions.count + 2 * program.sets.count + 2 * program.maxThreadCount * (1 + slotCount)
    stepsLeft -= Self.setupSteps + words / Self.wordsPerStep
    slotCopySteps = slotCount / Self.wordsPerStep
  }

  /// Returns the capture slots of the leftmost-first (Perl) match, or nil if there is no match.
  mutating func search(_ bytes: Span<UInt8>, from start: Int) throws(PatternError) -> [Int32]? {
    let instructions = program.instructions
    let code = instructions.span
    var offset = start
    while true {
      if next.count == 0 {
        if hasMatched || (program.isAnchored && offset > 0) { return hasMatched ? match : nil }
        offset = skip(bytes, from: offset)
      }
      // Until a match is found, start a new thread at each offset, with a lower priority than all earlier threads.
      if !hasMatched {
        for slot in 0..<slotCount { captured[slot] = -1 }
        follow(0, at: offset, in: bytes, code)
      }
      swap(&current, &next)
      next.count = 0
      let decoded = offset < bytes.count ? DecodedScalar.after(offset, in: bytes) : nil
      generation += 1
      advanceThreads(
        over: decoded.map { inputCharacter($0.scalar) }, nextOffset: offset + (decoded?.length ?? 0), in: bytes, code)
      guard stepsLeft > 0 else { throw PatternError(.tooManySteps, at: offset) }
      guard let decoded else { return hasMatched ? match : nil }
      offset += decoded.length
    }
  }

  /// Returns the first offset at or after `start` whose byte is in `program.firstBytes`, or `bytes.count` if there is
  /// none. Returns `start` if the program is anchored or has no `firstBytes`.
  private mutating func skip(_ bytes: Span<UInt8>, from start: Int) -> Int {
    guard let firstBytes = program.firstBytes, !program.isAnchored else { return start }
    var offset = start
    while offset < bytes.count, !firstBytes.contains(bytes[offset]) { offset &+= 1 }
    stepsLeft &-= (offset - start) / Self.skippedBytesPerStep
    return offset
  }

  /// Looks up the Unicode properties of `scalar`, and charges the lookups to the budget if it is not ASCII. A
  /// case-insensitive program is charged for three Perl class lookups: `scalar`, its lowercase form and its uppercase
  /// form.
  @inline(__always)
  private mutating func inputCharacter(_ scalar: UInt32) -> InputCharacter {
    if scalar >= 0x80 {
      if program.foldsCase { stepsLeft &-= InputCharacter.caseLookupSteps }
      if program.needsPerlClasses { stepsLeft &-= InputCharacter.classLookupSteps * (program.foldsCase ? 3 : 1) }
    }
    return InputCharacter(scalar, foldsCase: program.foldsCase, needsPerlClasses: program.needsPerlClasses)
  }

  /// Advances each thread in `current` over `character`, which is nil at the end of the text. A thread that does not
  /// match the character dies. If a thread is at the `.match` instruction, its capture slots become the best match, and
  /// all lower-priority threads are dropped.
  private mutating func advanceThreads(
    over character: InputCharacter?, nextOffset offset: Int, in bytes: Span<UInt8>,
    _ code: Span<CompiledPattern.Instruction>
  ) {
    for thread in 0..<current.count {
      let at = Int(current.programCounters[thread])
      let slots = thread &* slotCount
      if case .match = code[at] {
        for slot in 0..<slotCount { match[slot] = current.slots[slots &+ slot] }
        hasMatched = true
        return
      }
      guard let character, matches(character, with: code[at]) else { continue }
      for slot in 0..<slotCount { captured[slot] = current.slots[slots &+ slot] }
      follow(at + 1, at: offset, in: bytes, code)
    }
  }

  @inline(__always)
  private mutating func matches(_ character: InputCharacter, with instruction: CompiledPattern.Instruction) -> Bool {
    switch instruction {
    case .scalar(let expected): character.scalar == expected
    case .caseInsensitiveScalar(let expected): character.lower == expected
    case .notLineFeed: character.scalar != 0x0a
    case .anyScalar: true
    case .set(let number):
      character.scalar < 0x80
        ? program.asciiSets[Int(number)].contains(character.scalar) : setContains(Int(number), character)
    case .split, .jump, .save, .assert, .match: false
    }
  }

  /// Returns whether the character class `program.sets[set]` contains `character`. The result is cached until the next
  /// input scalar, because many threads can test the same class, as in `[a-z]{1,100}`.
  private mutating func setContains(_ set: Int, _ character: InputCharacter) -> Bool {
    if classLookupCache[set] >> 1 == UInt64(generation) { return classLookupCache[set] & 1 == 1 }
    stepsLeft &-= program.sets[set].lookupSteps
    let isMember = program.sets[set].contains(character)
    classLookupCache[set] = UInt64(generation) << 1 | (isMember ? 1 : 0)
    return isMember
  }

  /// Returns whether `assertion` holds at `offset`. A word boundary test looks up the Perl classes of the scalars on
  /// both sides, so its cost is charged to the budget and its result is cached.
  private mutating func holds(_ assertion: PatternNode.Assertion, at offset: Int, in bytes: Span<UInt8>) -> Bool {
    guard assertion == .wordBoundary || assertion == .noWordBoundary else {
      return assertion.holds(at: offset, in: bytes)
    }
    if wordBoundaryCache.offset != offset {
      stepsLeft &-= 2 * InputCharacter.classLookupSteps
      wordBoundaryCache = (offset, PatternNode.Assertion.wordBoundary.holds(at: offset, in: bytes))
    }
    return wordBoundaryCache.isBoundary == (assertion == .wordBoundary)
  }

  /// Follows all paths from the instruction `start` that consume no input, in priority order (`addthread` in Cox's
  /// article). Adds a thread to `next` wherever a path reaches `.match` or an instruction that consumes a scalar. A
  /// path is dropped at an instruction that a higher-priority path has already reached at this offset.
  @inline(__always)
  private mutating func follow(
    _ start: Int, at offset: Int, in bytes: Span<UInt8>, _ code: Span<CompiledPattern.Instruction>
  ) {
    follow(chain: start, at: offset, in: bytes, code)
    while let frame = stack.popLast() {
      switch frame {
      case .restore(let slot, let value): captured[Int(slot)] = value
      case .follow(let instruction): follow(chain: Int(instruction), at: offset, in: bytes, code)
      }
    }
  }

  /// Follows only the highest-priority path from `start`, until it adds a thread to `next` or is dropped. On the way,
  /// pushes onto `stack` the lower-priority branch of each split and the old value of each overwritten capture slot.
  private mutating func follow(
    chain start: Int, at offset: Int, in bytes: Span<UInt8>, _ code: Span<CompiledPattern.Instruction>
  ) {
    var at = start
    while seen[at] != generation {
      seen[at] = generation
      stepsLeft &-= 1
      switch code[at] {
      case .jump(let target): at = Int(target)
      case .split(let preferred, let other):
        stack.append(.follow(other))
        at = Int(preferred)
      case .save(let slot):
        if slot < slotCount {
          stack.append(.restore(slot: slot, captured[Int(slot)]))
          captured[Int(slot)] = Int32(truncatingIfNeeded: offset)
        }
        at += 1
      case .assert(let assertion):
        guard holds(assertion, at: offset, in: bytes) else { return }
        at += 1
      case .scalar, .caseInsensitiveScalar, .notLineFeed, .anyScalar, .set, .match:
        stepsLeft &-= slotCopySteps
        next.append(at, captured)
        return
      }
    }
  }
}

extension PikeVM {
  /// An entry on the explicit stack that `follow` uses instead of recursion: a branch to explore, or a capture slot to
  /// restore.
  private enum StackFrame {
    case follow(Int32)
    case restore(slot: Int32, Int32)
  }

  /// A list of threads in priority order. The arrays are allocated at their maximum size, so they never grow during a
  /// search.
  private struct ThreadList {
    var count = 0
    private(set) var programCounters: [Int32]
    /// The capture slots of all threads, `slotCount` per thread.
    private(set) var slots: [Int32]

    init(capacity: Int, slotCount: Int) {
      programCounters = [Int32](repeating: 0, count: capacity)
      slots = [Int32](repeating: 0, count: capacity * slotCount)
    }

    @inline(__always)
    mutating func append(_ pc: Int, _ captured: [Int32]) {
      programCounters[count] = Int32(truncatingIfNeeded: pc)
      let start = count &* captured.count
      for slot in 0..<captured.count { slots[start &+ slot] = captured[slot] }
      count += 1
    }
  }
}

extension PatternNode.Assertion {
  func holds(at offset: Int, in bytes: Span<UInt8>) -> Bool {
    switch self {
    case .textStart: return offset == 0
    case .textEnd: return offset == bytes.count
    case .textEndOrLastLineFeed:
      return offset == bytes.count || (offset == bytes.count - 1 && bytes[offset] == 0x0a)
    case .lineStart: return offset == 0 || bytes[offset - 1] == 0x0a
    case .lineEnd: return offset == bytes.count || bytes[offset] == 0x0a
    case .wordBoundary, .noWordBoundary:
      let before = DecodedScalar.before(offset, in: bytes).map { PerlClass.word.contains($0) } ?? false
      let after = offset < bytes.count && PerlClass.word.contains(DecodedScalar.after(offset, in: bytes).scalar)
      return (before != after) == (self == .wordBoundary)
    }
  }
}
