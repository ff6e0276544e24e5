package import JSON

/// A summary of a flow (a task that runs a scripted sequence of HTTP requests) for coordinators and clients, which
/// route flows without validating them. A step's verb is the JSON key that determines its kind, such as `get`.
///
/// The summary excludes the steps of any flow that this flow adds as a task.
package struct FlowOutline {
  /// The members of a step that hold further steps.
  static let blocks = ["do", "else", "repeat"]
  /// The maximum nesting depth to read, which exceeds the depth that a node accepts.
  private static let depthLimit = 16

  /// The flow's `vars` object.
  let variables: JSONValue?
  /// The request steps in document order. Each has its verb and the fields of the `http` task type.
  package private(set) var requests: [JSONValue] = []
  /// Whether the flow has an `add` or `again` step.
  package private(set) var addsTasks = false
  /// The task templates of the flow's `add` steps.
  package private(set) var addedTasks: [JSONValue] = []
  /// Whether the flow has a `wait_until` step.
  package private(set) var hasTimedStep = false
  /// Whether all requests are repeatable, by their `repeatable` field or else by their method.
  private var hasOnlyRepeatableRequests = true
  /// Whether all requests have read-only methods.
  private var isSafe = true
  /// Whether every step has exactly one verb, and the steps could be read within the depth limit.
  private var isWellFormed = true

  package init(_ arguments: JSONValue?) {
    variables = arguments?["vars"]
    if let steps = arguments?["steps"] { read(steps: steps, depth: 0) } else { isWellFormed = false }
  }

  /// Whether the flow can safely run again, like `FlowPlan.isRepeatable`. Adding tasks is safe to repeat, because added
  /// tasks take effect only with the flow's result.
  package var isRepeatable: Bool { isWellFormed && hasOnlyRepeatableRequests }

  /// Whether hedging (starting a second attempt while the first is slow) is forbidden. A second attempt could send a
  /// write twice, and a flow that waits in `wait_until` only appears to be slow.
  package var forbidsHedging: Bool { !isSafe || hasTimedStep }

  /// The JSON pointers of the last request in a valid list of steps. An `if` has one for each branch.
  package static func lastRequests(in steps: JSONValue?, at pointer: String = "/steps") -> [String] {
    for (index, step) in (steps?.elements ?? []).enumerated().reversed() {
      let own = "\(pointer)/\(index)"
      if step["poll"] != nil { return [own + "/poll"] }
      if RequestStep.Verb.allCases.contains(where: { step[$0.rawValue] != nil }) { return [own] }
      let nested = blocks.flatMap { lastRequests(in: step[$0], at: "\(own)/\($0)") }
      if !nested.isEmpty { return nested }
    }
    return []
  }

  private mutating func read(steps: JSONValue, depth: Int) {
    guard steps.kind == .array, depth <= Self.depthLimit else { return isWellFormed = false }
    steps.forEachElement { read(step: $0, depth: depth) }
  }

  private mutating func read(step: JSONValue, depth: Int) {
    var verbCount = 0
    step.forEachMember { key, value in
      let name = key.string
      if PlanReader.verbs.contains(name) {
        verbCount += 1
        read(verb: name, value, of: step, depth: depth)
      }
      if value.kind == .array, Self.blocks.contains(name) { read(steps: value, depth: depth + 1) }
    }
    if verbCount != 1 { isWellFormed = false }
  }

  private mutating func read(verb: String, _ value: JSONValue, of step: JSONValue, depth: Int) {
    if let verb = RequestStep.Verb(rawValue: verb) {
      requests.append(step)
      if !(step["repeatable"]?.bool ?? verb.isIdempotent) { hasOnlyRepeatableRequests = false }
      isSafe = isSafe && verb.isSafe
      return
    }
    switch verb {
    case "add":
      addsTasks = true
      addedTasks.append(value)
    case "again": addsTasks = true
    case "poll" where depth <= Self.depthLimit: read(step: value, depth: depth + 1)
    case "poll": isWellFormed = false
    case "wait_until": hasTimedStep = true
    default: break
    }
  }
}
