internal import JSON
internal import Substitution

/// Parses the `if`, `for_each` and `repeat` steps of a flow (a task that runs a scripted sequence of HTTP requests),
/// and compiles them to jumps in a flat list of steps. A round is one iteration of a loop.
extension PlanReader {
  mutating func readIf(_ field: Field, into steps: inout [Step]) throws(FlowRefusal) {
    let fields = try fields(of: field, known: ["if", "do", "else"])
    guard let test = fields["if"], let body = fields["do"] else {
      throw refused(field, "needs a condition for if, and steps for do")
    }
    func step(_ control: Control) -> Step { Step(pointer: field.pointer, verb: "if", action: .control(control)) }
    let condition = try condition(test)
    let jumpIndex = steps.count
    // Append a temporary jump, and replace it below once the index of its target is known.
    steps.append(step(.jump(to: jumpIndex)))
    try inBlock(body) { reader throws(FlowRefusal) in try reader.readSteps(body, into: &steps) }
    let bodyEnd = steps.count
    if let other = fields["else"] {
      steps.append(step(.jump(to: bodyEnd)))
      try inBlock(other) { reader throws(FlowRefusal) in try reader.readSteps(other, into: &steps) }
      steps[bodyEnd] = step(.jump(to: steps.count))
    }
    // If the condition is false, jump past the body, and also past the jump that skips the `else` steps, if any.
    steps[jumpIndex] = step(.jumpUnless(condition, to: min(bodyEnd + 1, steps.count)))
  }

  mutating func readForEach(_ field: Field, into steps: inout [Step]) throws(FlowRefusal) {
    let fields = try fields(of: field, known: ["for_each", "as", "do", "at_once"])
    guard let source = fields["for_each"], let element = fields["as"], let body = fields["do"] else {
      throw refused(field, "needs a list for for_each, a name for as, and steps for do")
    }
    func step(_ control: Control) -> Step { Step(pointer: field.pointer, verb: "for_each", action: .control(control)) }
    let list = try template(source)
    let name = try newName(try string(element), at: element)
    if case .text = list { throw refused(source, "must be a list, or one {{name}} that is a list") }
    if let value = try constantValue(list, in: source), value.kind != .array { throw refused(source, "must be a list") }
    let entry = steps.count
    let atOnce = try atOnce(fields["at_once"])
    steps.append(step(.enter(list)))
    guard atOnce == 1 else {
      // A concurrent loop needs no jumps. A single `rounds` step replaces the `enter` step.
      let locals = try readConcurrentRound(body, element: name, into: &steps)
      let rounds = RoundsStep(list: list, name: name, atOnce: atOnce, end: steps.count, locals: locals)
      steps[entry] = Step(pointer: field.pointer, verb: "for_each", action: .rounds(rounds))
      return
    }
    let start = steps.count
    // Append a temporary jump, and replace it below once the index of the loop's exit is known.
    steps.append(step(.jump(to: start)))
    try readRound(body, element: name, into: &steps)
    steps.append(step(.jump(to: start)))
    steps[start] = step(.nextElement(as: name, exit: steps.count))
  }

  /// Parses `at_once`, the number of rounds that may run concurrently.
  private func atOnce(_ field: Field?) throws(FlowRefusal) -> Int {
    guard let field else { return 1 }
    guard let count = field.value.int, (1...FlowLimits.maxConcurrency).contains(count) else {
      throw refused(field, "must be an integer from 1 to \(FlowLimits.maxConcurrency)")
    }
    guard count == 1 || concurrentScope == nil else {
      throw refused(field, "cannot be inside another for_each with at_once")
    }
    return count
  }

  private mutating func readRound(_ body: Field, element: String, into steps: inout [Step]) throws(FlowRefusal) {
    try inBlock(body) { reader throws(FlowRefusal) in
      try reader.define(element, as: .value)
      try reader.readSteps(body, into: &steps)
    }
  }

  /// - Returns: the names of the variables that the round sets, which are local to the round.
  private mutating func readConcurrentRound(
    _ body: Field, element: String, into steps: inout [Step]
  ) throws(FlowRefusal) -> Set<String> {
    // While `concurrentScope` is set, the reader records the variables that the body defines, and rejects changes to
    // outer ones.
    concurrentScope = RoundScope(outerNames: names)
    defer { concurrentScope = nil }
    try readRound(body, element: element, into: &steps)
    let locals = concurrentScope?.locals ?? []
    for name in locals { names[name] = nil }
    return locals
  }

  mutating func readRepeat(_ field: Field, into steps: inout [Step]) throws(FlowRefusal) {
    let fields = try fields(of: field, known: ["repeat", "until", "most"])
    guard let body = fields["repeat"], let until = fields["until"] else {
      throw refused(field, "needs steps for repeat, and a condition for until")
    }
    func step(_ control: Control) -> Step { Step(pointer: field.pointer, verb: "repeat", action: .control(control)) }
    var maxRounds = FlowLimits.defaultRounds
    if let given = fields["most"] {
      guard let rounds = given.value.int, (1...FlowLimits.maxElements).contains(rounds) else {
        throw refused(given, "must be an integer from 1 to \(FlowLimits.maxElements)")
      }
      maxRounds = rounds
    }
    steps.append(step(.enter(nil)))
    let start = steps.count
    try inBlock(body) { reader throws(FlowRefusal) in try reader.readSteps(body, into: &steps) }
    steps.append(step(.repeatUnless(try condition(until), maxRounds: maxRounds, start: start)))
  }
}
