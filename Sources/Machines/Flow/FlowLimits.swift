/// The limits and defaults of a flow (a task that runs a scripted sequence of HTTP requests).
package enum FlowLimits {
  /// The maximum number of steps in a flow, including nested steps.
  package static let maxSteps = 1000
  /// The maximum nesting depth of `if`, `for_each`, `repeat` and added flows.
  package static let maxBlockDepth = 8
  /// The maximum number of iterations of one loop, and of matches of one extraction.
  package static let maxElements = 100_000
  /// The maximum nesting depth of a variable's value. A loop could otherwise nest a value without bound, and comparison
  /// is recursive.
  package static let maxValueDepth = 400
  /// The default iteration limit of a `repeat` loop.
  package static let defaultRounds = 100
  /// The maximum number of concurrent iterations of a `for_each`. Each iteration may hold `maxVariableBytes`.
  package static let maxConcurrency = 64
  /// The maximum nesting depth of conditions, and of lists and objects in a template.
  package static let maxNesting = 64
  /// The maximum total size of a flow's variables, including responses. Also the maximum size of one rendered template.
  package static let maxVariableBytes = 16 << 20
  /// The length at which a flow's error message is truncated.
  package static let maxMessageBytes = 1000
  /// The maximum total size of a flow's compiled regular expressions, with duplicates counted once. The size counts
  /// instructions (after expanding every `{m,n}`) and character class ranges, which take about 12 bytes each.
  package static let maxPatternSize = 100_000
  /// The minimum interval between the requests of a `poll` step. A poll is limited by time, not by a request count.
  package static let minPollInterval = Duration.milliseconds(10)
  package static let defaultPollInterval = Duration.seconds(1)
  /// The maximum of `sleep_s`, `every_s` and `for_s`: 30 days.
  package static let maxWait = Duration.seconds(30 * 86_400)
  /// The work budget: how much a flow may compute without yielding. A unit is one step of a regular expression search,
  /// or one byte rendered, copied or compared. The worst measured cost of a unit is 25 ns of CPU time, so the budget is
  /// at most a quarter of a second.
  ///
  /// A single step that needs more fails. A flow that needs more yields between its steps. Validating a flow before it
  /// runs has a separate budget of the same size.
  package static let workBudget = 10_000_000
}
