/// A Pike VM, which runs all threads of a regular expression program in lockstep, one input scalar at a time. See Russ
/// Cox, "Regular Expression Matching: the Virtual Machine Approach" (2009).
///
/// At most one thread exists per instruction, so a scalar costs at most as many steps as the program has instructions,
/// whatever the pattern. Threads are kept in priority order, and each carries its own capture slots. A step takes a few
/// nanoseconds. Slower work, such as a Unicode table lookup, is done once per scalar and charged to the budget as an
/// equivalent number of steps.
struct PikeMachine {
  /// The number of bytes that `skip` scans in about the time of one step.
  private static let skippedForOneStep = 16
  /// The number of words that can be initialized, or copied for a thread, in about the time of one step.
  private static let wordsForOneStep = 8
  /// The fixed setup cost of a search, in steps, which covers about six allocations.
  private static let stepsToBegin = 32

  private let program: CompiledPattern
  private let slotCount: Int
  /// The cost, in steps, of copying the capture slots of a thread that is added to `next`.
  private let stepsForSlots: Int
  /// The remaining step budget of the search.
  private(set) var stepsLeft: Int
  /// The thread lists for the current input position and for the next one (`clist` and `nlist` in Cox's article).
  private var current: Threads
  private var next: Threads
  /// For each instruction, the last generation in which a thread reached it. The generation increases with each input
  /// position.
  private var seen: [UInt32]
  private var generation: UInt32 = 1
  private var open: [Open] = []
  /// The cached result of the last lookup in each character class: the generation shifted left by one, with the low bit
  /// set if the character matched.
  private var answers: [UInt64]
  /// The offset and result of the last word boundary test, cached for other threads at the same offset.
  private var boundary = (place: -1, isThere: false)
  /// The capture slots of the thread being followed, with -1 for an unset slot.
  private var captured: [Int32]
  /// The capture slots of the best match so far.
  private var match: [Int32]
  private var hasMatched = false

  /// Creates a VM for one search.
  ///
  /// - Parameter slotCount: The number of capture slots to track. Each slot adds to the cost of every thread.
  init(_ program: CompiledPattern, slotCount: Int, steps: Int) {
    (self.program, self.slotCount, stepsLeft) = (program, slotCount, steps)
    current = Threads(most: program.consumerCount, slotCount: slotCount)
    next = current
    seen = [UInt32](repeating: 0, count: program.instructions.count)
    captured = [Int32](repeating: -1, count: slotCount)
    match = captured
    answers = [UInt64](repeating: 0, count: program.sets.count)
    let words = program.instructions.count + 2 * program.sets.count + 2 * program.consumerCount * (1 + slotCount)
    stepsLeft -= Self.stepsToBegin + words / Self.wordsForOneStep
    stepsForSlots = slotCount / Self.wordsForOneStep
  }

  /// Returns the capture slots of the leftmost-first (Perl) match, or nil if there is no match.
  mutating func search(_ bytes: Span<UInt8>, from start: Int) throws(PatternError) -> [Int32]? {
    let instructions = program.instructions
    let code = instructions.span
    var place = start
    while true {
      if next.count == 0 {
        if hasMatched || (program.isAnchored && place > 0) { return hasMatched ? match : nil }
        place = skip(bytes, from: place)
      }
      if !hasMatched {
        for slot in 0..<slotCount { captured[slot] = -1 }
        follow(0, at: place, in: bytes, code)
      }
      swap(&current, &next)
      next.count = 0
      let decoded = place < bytes.count ? Decoded.after(place, in: bytes) : nil
      generation += 1
      step(over: decoded.map { letter($0.scalar) }, behind: place + (decoded?.length ?? 0), in: bytes, code)
      guard stepsLeft > 0 else { throw PatternError(.tooManySteps, at: place) }
      guard let decoded else { return hasMatched ? match : nil }
      place += decoded.length
    }
  }

  /// Returns the first offset at or after `start` where a match can begin, judging by the program's `firstBytes`.
  private mutating func skip(_ bytes: Span<UInt8>, from start: Int) -> Int {
    guard let firstBytes = program.firstBytes, !program.isAnchored else { return start }
    var place = start
    while place < bytes.count, !firstBytes.contains(bytes[place]) { place &+= 1 }
    stepsLeft &-= (place - start) / Self.skippedForOneStep
    return place
  }

  @inline(__always)
  private mutating func letter(_ scalar: UInt32) -> Letter {
    if scalar >= 0x80 {
      if program.foldsCase { stepsLeft &-= Letter.caseSteps }
      if program.asksClasses { stepsLeft &-= Letter.classSteps * (program.foldsCase ? 3 : 1) }
    }
    return Letter(scalar, foldsCase: program.foldsCase, asksClasses: program.asksClasses)
  }

  /// Advances each thread in `current` over `letter`, which is nil at the end of the text. A thread that does not match
  /// the character dies. A thread that has reached `match` cuts off all lower-priority threads.
  private mutating func step(
    over letter: Letter?, behind place: Int, in bytes: Span<UInt8>, _ code: Span<CompiledPattern.Instruction>
  ) {
    for thread in 0..<current.count {
      let at = Int(current.places[thread])
      let slots = thread &* slotCount
      if case .match = code[at] {
        for slot in 0..<slotCount { match[slot] = current.slots[slots &+ slot] }
        hasMatched = true
        return
      }
      guard let letter, takes(letter, with: code[at]) else { continue }
      for slot in 0..<slotCount { captured[slot] = current.slots[slots &+ slot] }
      follow(at + 1, at: place, in: bytes, code)
    }
  }

  @inline(__always)
  private mutating func takes(_ letter: Letter, with instruction: CompiledPattern.Instruction) -> Bool {
    switch instruction {
    case .scalar(let wanted): letter.scalar == wanted
    case .folded(let wanted): letter.lower == wanted
    case .notLineFeed: letter.scalar != 0x0a
    case .everything: true
    case .set(let number):
      letter.scalar < 0x80 ? program.asciiSets[Int(number)].contains(letter.scalar) : ask(Int(number), letter)
    case .split, .jump, .save, .assert, .match: false
    }
  }

  /// Returns whether the character class `set` contains `letter`. The result is cached per generation, because many
  /// threads can be at copies of the same class.
  private mutating func ask(_ set: Int, _ letter: Letter) -> Bool {
    if answers[set] >> 1 == UInt64(generation) { return answers[set] & 1 == 1 }
    stepsLeft &-= program.sets[set].steps
    let takes = program.sets[set].contains(letter)
    answers[set] = UInt64(generation) << 1 | (takes ? 1 : 0)
    return takes
  }

  private mutating func holds(_ assertion: PatternNode.Assertion, at place: Int, in bytes: Span<UInt8>) -> Bool {
    guard assertion == .wordBoundary || assertion == .noWordBoundary else {
      return assertion.holds(at: place, in: bytes)
    }
    if boundary.place != place {
      stepsLeft &-= 2 * Letter.classSteps
      boundary = (place, PatternNode.Assertion.wordBoundary.holds(at: place, in: bytes))
    }
    return boundary.isThere == (assertion == .wordBoundary)
  }

  /// Adds to `next` a thread for each instruction that is reachable from `start` without consuming input, in priority
  /// order (`addthread` in Cox's article). A path ends at an instruction that a higher-priority thread has already
  /// reached.
  @inline(__always)
  private mutating func follow(
    _ start: Int, at place: Int, in bytes: Span<UInt8>, _ code: Span<CompiledPattern.Instruction>
  ) {
    follow(chain: start, at: place, in: bytes, code)
    while let opened = open.popLast() {
      switch opened {
      case .restore(let slot, let value): captured[Int(slot)] = value
      case .follow(let instruction): follow(chain: Int(instruction), at: place, in: bytes, code)
      }
    }
  }

  private mutating func follow(
    chain start: Int, at place: Int, in bytes: Span<UInt8>, _ code: Span<CompiledPattern.Instruction>
  ) {
    var at = start
    while seen[at] != generation {
      seen[at] = generation
      stepsLeft &-= 1
      switch code[at] {
      case .jump(let target): at = Int(target)
      case .split(let preferred, let other):
        open.append(.follow(other))
        at = Int(preferred)
      case .save(let slot):
        if slot < slotCount {
          open.append(.restore(slot: slot, captured[Int(slot)]))
          captured[Int(slot)] = Int32(truncatingIfNeeded: place)
        }
        at += 1
      case .assert(let assertion):
        guard holds(assertion, at: place, in: bytes) else { return }
        at += 1
      case .scalar, .folded, .notLineFeed, .everything, .set, .match:
        stepsLeft &-= stepsForSlots
        next.append(at, captured)
        return
      }
    }
  }
}

extension PikeMachine {
  /// An entry on the explicit stack that `follow` uses instead of recursion: a branch to explore, or a capture slot to
  /// restore.
  private enum Open {
    case follow(Int32)
    case restore(slot: Int32, Int32)
  }

  /// A list of threads in priority order. The arrays are allocated at their maximum size, so they never grow during a
  /// search.
  private struct Threads {
    var count = 0
    private(set) var places: [Int32]
    /// The capture slots of all threads, `slotCount` per thread.
    private(set) var slots: [Int32]

    init(most: Int, slotCount: Int) {
      places = [Int32](repeating: 0, count: most)
      slots = [Int32](repeating: 0, count: most * slotCount)
    }

    @inline(__always)
    mutating func append(_ place: Int, _ captured: [Int32]) {
      places[count] = Int32(truncatingIfNeeded: place)
      let start = count &* captured.count
      for slot in 0..<captured.count { slots[start &+ slot] = captured[slot] }
      count += 1
    }
  }
}

extension PatternNode.Assertion {
  func holds(at place: Int, in bytes: Span<UInt8>) -> Bool {
    switch self {
    case .textStart: return place == 0
    case .textEnd: return place == bytes.count
    case .textEndOrLastLineFeed:
      return place == bytes.count || (place == bytes.count - 1 && bytes[place] == 0x0a)
    case .lineStart: return place == 0 || bytes[place - 1] == 0x0a
    case .lineEnd: return place == bytes.count || bytes[place] == 0x0a
    case .wordBoundary, .noWordBoundary:
      let before = Decoded.before(place, in: bytes).map { ScalarClass.word.contains($0) } ?? false
      let after = place < bytes.count && ScalarClass.word.contains(Decoded.after(place, in: bytes).scalar)
      return (before != after) == (self == .wordBoundary)
    }
  }
}
