/// Resource limits for regular expressions. A pattern that exceeds them is rejected at compile time, and a search that
/// exceeds them is aborted, so the caller gets an error instead of a stall.
package enum PatternLimits {
  /// The maximum length of a pattern in UTF-8 bytes.
  package static let maxPatternBytes = 4096
  /// The maximum count in `{m,n}`.
  package static let maxRepeatCount = 1000
  /// The maximum size of a compiled pattern: its instructions, after unrolling every `{m,n}`, plus the ranges in its
  /// character classes. A search runs each instruction at most once per input scalar, so this limit also bounds the
  /// time per scalar.
  package static let maxProgramSize = 10_000
  /// The maximum nesting depth of groups.
  package static let maxNestingDepth = 64
  /// The maximum number of capturing groups.
  package static let maxGroups = 64
  /// The default work budget of one search, in steps. A step is the execution of one instruction of the compiled
  /// pattern. Initializing memory, copying captures and Unicode table lookups are charged as an equivalent number of
  /// steps. The slowest known pattern takes 25 ns per step, so it exhausts this budget in 0.25 s of CPU time.
  package static let defaultStepBudget = 10_000_000
}
