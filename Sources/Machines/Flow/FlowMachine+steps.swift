internal import Clockwork
internal import JSON
internal import Substitution

/// Executes the steps of a flow (a task that runs a scripted sequence of HTTP requests). Computation is charged to a
/// work budget, `variables.workLeft`, so that a flow cannot block its event loop. A round is one iteration of a loop.
extension FlowMachine {
  static let timeRequirement = "must be an RFC 3339 time with its offset, such as 2027-01-31T12:00:00+01:00"

  mutating func advance(past step: Int, _ now: Instant) throws(FlowFailure) -> Effect {
    stepIndex = step + 1
    return try advance(now)
  }

  /// Executes steps until one needs the shell to perform an effect, or the flow ends.
  mutating func advance(_ now: Instant) throws(FlowFailure) -> Effect {
    state = .ready
    var extractor = Extractor()
    // A machine that runs one round of a concurrent loop (a `branch`) stops at the end of the loop body.
    while stepIndex < branch?.step.end ?? plan.steps.count {
      // Yield to other tasks on the event loop once half the budget is spent, because the next step may be as
      // expensive.
      if variables.workLeft < FlowLimits.workBudget / 2 { return .sleep(until: now) }
      switch plan.steps[stepIndex].action {
      case .request(let request): return try send(request, nil)
      case .poll(let request, let until, let every, let within):
        let timeout = try within.map { time throws(FlowFailure) in try duration(time) }
        let poll = Poll(
          request: request, until: until, interval: try duration(every),
          deadline: timeout.map { (now + $0, $0) }, roundStartedAt: now)
        return try startRound(of: poll, now)
      case .sleep(let time):
        let duration = try duration(time)
        state = .waiting
        return .sleep(until: now + duration)
      case .waitUntil(let template):
        guard let time = try variables.render(template).string.flatMap(Timestamp.init(rfc3339:)) else {
          throw FlowFailure(.badArguments, "wait_until \(Self.timeRequirement)")
        }
        state = .waiting
        return .waitUntil(time)
      case .extract(let extractions):
        for extraction in extractions { try extractor.extract(extraction, &variables) }
      case .set(let assignments):
        for (name, value) in assignments {
          try variables.set(name, to: try renderAssignment(value), from: variables.provenance(of: value))
        }
      case .assert(let condition, let message): try check(condition, message)
      case .links(let step):
        try variables.set(step.name, to: try step.resolve(&variables), from: variables.provenance(of: step.body.name))
      case .collect(let additions):
        for (name, value) in additions { try collect(value, into: name) }
      case .add(let step):
        let child = try step.child(&variables)
        state = .waiting
        return .add(child)
      case .rounds(let step): return try fork(step)
      case .control(let control):
        if let target = try loops.execute(control, &variables) {
          stepIndex = target
          continue
        }
      }
      stepIndex += 1
    }
    // Only the main machine evaluates the flow's `return` value.
    let value: JSONValue = if branch == nil, let value = plan.returnValue { try variables.render(value) } else { .null }
    state = .finished
    return .done(value)
  }

  /// Renders the value of an assignment. Even a constant is charged to the work budget, or a loop of assignments would
  /// never yield.
  private mutating func renderAssignment(_ template: Template) throws(FlowFailure) -> JSONValue {
    let value = try variables.render(template)
    // Each assignment costs 20 units. `render` charges nothing for a constant, so add one unit per 16 bytes of it.
    try variables.spend(20 + (template.isConstant ? value.bytes.count / 16 : 0))
    guard !value.isNested(deeperThan: FlowLimits.maxValueDepth) else {
      throw FlowFailure(.tooLarge, "the value is nested deeper than \(FlowLimits.maxValueDepth)")
    }
    return value
  }

  private mutating func duration(_ time: WaitTime) throws(FlowFailure) -> Duration {
    guard let duration = time.duration(try variables.render(time.template)) else {
      throw FlowFailure(.badArguments, "\(time.field) \(time.errorMessage)")
    }
    return duration
  }

  // MARK: Concurrent rounds

  /// Starts a concurrent `for_each`. Each round runs in its own copy of this machine.
  private mutating func fork(_ step: RoundsStep) throws(FlowFailure) -> Effect {
    let elements = try Loops.elements(of: try variables.render(step.list))
    var template = self
    template.stepIndex = stepIndex + 1
    template.branch = Branch(step: step)
    template.loops = Loops()
    state = .joining(end: step.end)
    return .rounds(FlowRounds(step, over: elements, template: template, seed: variables.generator.next()))
  }

  /// Appends the values that the concurrent rounds collected to the flow's lists, and continues at step `end`.
  mutating func join(_ rounds: FlowRounds, end: Int, _ now: Instant) throws(FlowFailure) -> Effect {
    if let failure = rounds.failure { throw failure }
    for (name, list) in rounds.collected.lists.sorted(by: { $0.key < $1.key }) {
      try variables.append(list.elements[...], to: name, from: list.source)
    }
    return try advance(past: end - 1, now)
  }

  /// Appends a value to a list. A concurrent round buffers its additions to the flow's shared lists until `join`.
  private mutating func collect(_ template: Template, into name: String) throws(FlowFailure) {
    let value = try renderAssignment(template)
    let source = variables.provenance(of: template)
    // Append directly, unless this machine runs a concurrent round and the list is not local to that round.
    guard branch?.step.locals.contains(name) == false else {
      return try variables.append(value.bytes, to: name, from: source)
    }
    branch?.collected.append(value.bytes, to: name, from: source)
    guard branch?.collected.byteCount ?? 0 <= FlowLimits.maxVariableBytes else { throw CollectedLists.tooLarge }
  }

  // MARK: Assertions

  private mutating func check(_ condition: Condition, _ message: [Template.Piece]?) throws(FlowFailure) {
    guard try !condition.holds(&variables) else { return }
    var text = "does not hold: \(condition.text)"
    if case .holds(let reference, _) = condition { text += "; it is \(variables.summary(of: reference))" }
    if let message {
      // The message may refer to the very value that is missing. In that case, use the message with its placeholders
      // unfilled.
      text = "\((try? variables.text(message)) ?? Template.text(message).text) (\(text))"
    }
    throw FlowFailure(.assertion, text)
  }
}
