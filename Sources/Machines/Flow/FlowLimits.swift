/// The limits and defaults of a flow (a task that runs a scripted sequence of HTTP requests).
package enum FlowLimits {
  /// The maximum number of steps in a flow, including nested steps.
  package static let steps = 1000
  /// The maximum nesting depth of `if`, `for_each`, `repeat` and added flows.
  package static let blockNesting = 8
  /// The maximum number of iterations of one loop, and of matches of one extraction.
  package static let elements = 100_000
  /// The maximum nesting depth of a variable's value. A loop could otherwise nest a value without bound, and comparison
  /// is recursive.
  package static let valueDepth = 400
  /// The default iteration limit of a `repeat` loop.
  package static let defaultRounds = 100
  /// The maximum number of concurrent iterations of a `for_each`. Each iteration may hold `variableBytes`.
  package static let atOnce = 64
  /// The maximum nesting depth of conditions, and of lists and objects in a template.
  package static let nesting = 64
  /// The maximum total size of a flow's variables, including responses. Also the maximum size of one rendered template.
  package static let variableBytes = 16 << 20
  /// The length at which a flow's error message is truncated.
  package static let messageBytes = 1000
  /// The maximum total size of a flow's compiled regular expressions, with duplicates counted once. The size counts
  /// instructions (after expanding every `{m,n}`) and character class ranges, which take about 12 bytes each.
  package static let patternSize = 100_000
  /// The minimum interval between the requests of a `poll` step. A poll is limited by time, not by a request count.
  package static let shortestPause = Duration.milliseconds(10)
  package static let pause = Duration.seconds(1)
  /// The maximum of `sleep_s`, `every_s` and `for_s`: 30 days.
  package static let longestWait = Duration.seconds(30 * 86_400)
  /// The work budget: how much a flow may compute without yielding. A unit is one step of a regular expression search,
  /// or one byte rendered, copied or compared. The worst measured cost of a unit is 25 ns of CPU time, so the budget is
  /// at most a quarter of a second.
  ///
  /// A single step that needs more fails. A flow that needs more yields between its steps. Validating a flow before it
  /// runs has a separate budget of the same size.
  package static let work = 10_000_000
}
