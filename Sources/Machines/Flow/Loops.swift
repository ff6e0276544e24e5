internal import JSON
internal import Substitution

/// The stack of active loops in a flow (a task that runs a scripted sequence of HTTP requests). It also executes
/// control steps, which are the jumps that `if`, `for_each` and `repeat` compile to. A round is one iteration of a
/// loop.
struct Loops: Sendable {
  private struct Loop {
    /// The list that a `for_each` iterates over. Empty for a `repeat`.
    var elements: [JSONValue] = []
    /// The server that `elements` came from, if any.
    var source = Provenance.other
    /// The memory that `elements` occupies.
    var bytes = 0
    /// The number of rounds that a `for_each` has started, or that a `repeat` has completed.
    var rounds = 0
  }

  /// Charged to the flow's work budget for each control step, so that a loop without requests still yields to other
  /// tasks.
  private static let stepCost = 500

  /// The active loops, innermost last.
  private var stack: [Loop] = []

  /// Executes a control step.
  ///
  /// - Returns: the index of the step to jump to, or nil to continue with the following step.
  mutating func execute(_ control: Control, _ variables: inout Variables) throws(FlowFailure) -> Int? {
    try variables.spend(Self.stepCost)
    switch control {
    case .jump(let target): return target
    case .jumpUnless(let condition, let target): return try condition.holds(&variables) ? nil : target
    // A `repeat` enters with nil, and a `for_each` with its list.
    case .enter(nil): stack.append(Loop())
    case .enter(let template?):
      let list = try variables.render(template)
      let elements = try Self.elements(of: list)
      let bytes = list.bytes.count + elements.count * MemoryLayout<JSONValue>.stride
      stack.append(Loop(elements: elements, source: variables.provenance(of: template), bytes: bytes))
      // The lists of all active loops together must stay within the size limit for variables.
      try variables.checkRenderedSize(stack.reduce(0) { $0 + $1.bytes })
    case .nextElement(let name, let exit):
      // After the last element, the loop stays popped and execution jumps to the step after the loop.
      guard var loop = stack.popLast(), loop.rounds < loop.elements.count else { return exit }
      try variables.set(name, to: try variables.copy(of: .value(loop.elements[loop.rounds])), from: loop.source)
      loop.rounds += 1
      stack.append(loop)
    case .repeatUnless(let condition, let maxRounds, let start):
      // Once the `until` condition holds, the loop stays popped and execution continues with the following step.
      guard var loop = stack.popLast(), try !condition.holds(&variables) else { return nil }
      loop.rounds += 1
      guard loop.rounds < maxRounds else {
        throw FlowFailure(
          .assertion,
          "until does not hold after \(maxRounds) rounds: \(condition.failureReason(&variables)); "
            + "raise most to allow more"
        )
      }
      stack.append(loop)
      return start
    }
    return nil
  }

  static func elements(of list: JSONValue) throws(FlowFailure) -> [JSONValue] {
    guard list.kind == .array else { throw FlowFailure(.assertion, "needs a list, and got \(list.kind.rawValue)") }
    var elements: [JSONValue] = []
    try list.forEachElement { element throws(FlowFailure) in
      guard elements.count < FlowLimits.maxElements else {
        throw FlowFailure(.tooLarge, "the list has more than \(FlowLimits.maxElements) elements; make them tasks")
      }
      elements.append(element)
    }
    return elements
  }
}
