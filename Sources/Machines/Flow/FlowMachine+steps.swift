internal import Clockwork
internal import JSON
internal import Substitution

extension FlowMachine {
  static let timeRequirement = "must be an RFC 3339 time with its offset, such as 2027-01-31T12:00:00+01:00"

  mutating func advance(past step: Int, _ now: Instant) throws(FlowFailure) -> Effect {
    place = step + 1
    return try advance(now)
  }

  /// Does steps until one needs the world.
  mutating func advance(_ now: Instant) throws(FlowFailure) -> Effect {
    state = .before
    var extractor = Extractor()
    while place < branch?.step.end ?? plan.steps.count {
      // Others on the loop have a turn before the next step that may be as long.
      if variables.workLeft < FlowLimits.work / 2 { return .sleep(until: now) }
      switch plan.steps[place].action {
      case .request(let request): return try send(request, nil)
      case .poll(let request, let until, let every, let within):
        let window = try within.map { time throws(FlowFailure) in try duration(time) }
        let poll = Poll(
          request: request, until: until, every: try duration(every),
          deadline: window.map { (now + $0, $0) }, roundBegan: now)
        return try round(of: poll, now)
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
          try variables.set(name, to: try assigned(value), from: variables.provenance(of: value))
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
        if let target = try loops.follow(control, &variables) {
          place = target
          continue
        }
      }
      place += 1
    }
    let value: JSONValue = if branch == nil, let value = plan.value { try variables.render(value) } else { .null }
    state = .over
    return .done(value)
  }

  /// Also a constant costs something, or a loop of assignments would never let other tasks run.
  private mutating func assigned(_ template: Template) throws(FlowFailure) -> JSONValue {
    let value = try variables.render(template)
    try variables.spend(20 + (template.isConstant ? value.bytes.count / 16 : 0))
    guard !value.isNested(deeperThan: FlowLimits.valueDepth) else {
      throw FlowFailure(.tooLarge, "the value is nested deeper than \(FlowLimits.valueDepth)")
    }
    return value
  }

  private mutating func duration(_ time: WaitTime) throws(FlowFailure) -> Duration {
    guard let duration = time.duration(try variables.render(time.template)) else {
      throw FlowFailure(.badArguments, "\(time.field) \(time.complaint)")
    }
    return duration
  }

  // MARK: Concurrent rounds

  private mutating func fork(_ step: RoundsStep) throws(FlowFailure) -> Effect {
    let elements = try Loops.elements(of: try variables.render(step.list))
    var template = self
    (template.place, template.branch, template.loops) = (place + 1, Branch(step: step), Loops())
    state = .joining(end: step.end)
    return .rounds(FlowRounds(step, over: elements, template: template, seed: variables.generator.next()))
  }

  mutating func join(_ rounds: FlowRounds, end: Int, _ now: Instant) throws(FlowFailure) -> Effect {
    if let failure = rounds.failure { throw failure }
    for (name, list) in rounds.collected.lists.sorted(by: { $0.key < $1.key }) {
      try variables.append(list.elements[...], to: name, from: list.source)
    }
    return try advance(past: end - 1, now)
  }

  private mutating func collect(_ template: Template, into name: String) throws(FlowFailure) {
    let (value, source) = (try assigned(template), variables.provenance(of: template))
    guard branch?.step.locals.contains(name) == false else {
      return try variables.append(value.bytes, to: name, from: source)
    }
    branch?.collected.append(value.bytes, to: name, from: source)
    guard branch?.collected.byteCount ?? 0 <= FlowLimits.variableBytes else { throw CollectedLists.tooLarge }
  }

  // MARK: Assertions

  private mutating func check(_ condition: Condition, _ message: [Template.Piece]?) throws(FlowFailure) {
    guard try !condition.holds(&variables) else { return }
    var text = "does not hold: \(condition.text)"
    if case .holds(let reference, _) = condition { text += "; it is \(variables.glimpse(of: reference))" }
    if let message {
      // What the message would fill in may be just what is missing: then its text stands as it was written.
      text = "\((try? variables.text(message)) ?? Template.text(message).text) (\(text))"
    }
    throw FlowFailure(.assertion, text)
  }
}
