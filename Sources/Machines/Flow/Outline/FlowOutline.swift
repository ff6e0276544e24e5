package import JSON

/// What coordinators and clients need to know of a flow, which they route without checking it.
///
/// The steps of a flow that this one adds are not its own, and do not count.
package struct FlowOutline {
  /// The members of a step that hold further steps.
  static let blocks = ["do", "else", "repeat"]
  /// More than a node accepts.
  private static let depthLimit = 16

  let variables: JSONValue?
  /// In the order of the text, each with the fields of `http` beside its verb.
  package private(set) var requests: [JSONValue] = []
  /// Whether it has an `add` or an `again`.
  package private(set) var addsTasks = false
  /// The templates in its `add` steps.
  package private(set) var addedTasks: [JSONValue] = []
  /// Whether it has a `wait_until`.
  package private(set) var hasTimedStep = false
  /// Whether it needs nodes of message version 6.
  package private(set) var usesScraping = false
  /// The `css` of its extractions.
  package private(set) var selectors: [String] = []
  private var isIdempotent = true
  private var isWellFormed = true

  package init(_ arguments: JSONValue?) {
    variables = arguments?["vars"]
    if let steps = arguments?["steps"] { read(steps: steps, depth: 0) } else { isWellFormed = false }
  }

  /// As `FlowPlan.isRepeatable`. Added tasks take effect only with the result, so adding them can be repeated.
  package var isRepeatable: Bool { isWellFormed && isIdempotent }

  /// A second copy could send a POST or PATCH twice, and a flow that waits for its time is not slow.
  package var forbidsHedging: Bool { !isIdempotent || hasTimedStep }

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
    var verbs = 0
    step.forEachMember { key, value in
      let name = key.string
      if PlanReader.verbs.contains(name) {
        verbs += 1
        read(verb: name, value, of: step, depth: depth)
      }
      if value.kind == .array, Self.blocks.contains(name) { read(steps: value, depth: depth + 1) }
    }
    if verbs != 1 { isWellFormed = false }
  }

  private mutating func read(verb: String, _ value: JSONValue, of step: JSONValue, depth: Int) {
    if let verb = RequestStep.Verb(rawValue: verb) {
      requests.append(step)
      isIdempotent = isIdempotent && verb.isIdempotent
      return
    }
    usesScraping = usesScraping || PlanReader.scrapingVerbs.contains(verb)
    switch verb {
    case "add":
      addsTasks = true
      addedTasks.append(value)
    case "again": addsTasks = true
    case "poll" where depth <= Self.depthLimit: read(step: value, depth: depth + 1)
    case "poll": isWellFormed = false
    case "wait_until": hasTimedStep = true
    case "extract":
      value.forEachMember { _, extraction in
        usesScraping = usesScraping || extraction["css"] != nil || extraction["all"] != nil
        if let selector = extraction["css"]?.string { selectors.append(selector) }
      }
    default: break
    }
  }
}
