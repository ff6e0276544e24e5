package import JSON
internal import Substitution

/// A parsed and validated flow (a task that runs a scripted sequence of HTTP requests). Every step, field, variable
/// name, regular expression and JSON pointer is checked before any request is sent.
package struct FlowPlan: Sendable {
  let steps: [Step]
  /// The initial variables, except those whose values are known only at run time.
  let variables: Variables
  /// The template of the flow's `return` value.
  let returnValue: Template?
  /// The parts of each response that the flow refers to, by variable name. Only these parts are stored.
  let neededMembers: [String: Set<ResponseMember>]

  /// The members of a flow's arguments. `FlowMachine` ignores `overrides`, which its shell applies to each request.
  static let fields = ["vars", "steps", "return", "overrides"]

  /// The names of the functions that a placeholder can apply, such as `url` in `{{name|url}}`.
  package static let functions = TextFunction.allCases.map(\.rawValue)

  /// Reads a flow's arguments: `{"vars":{…},"steps":[…],"return":…}`.
  ///
  /// - Throws: `FlowRefusal` with the JSON pointer of the invalid step.
  package init(_ arguments: JSONValue, rules: RequestRules) throws(FlowRefusal) {
    var reader = PlanReader(rules: rules)
    let fields = try reader.fields(
      of: PlanReader.Field(value: arguments, pointer: ""), known: Self.fields)
    // A `set` step for the variables whose values are known only at run time. It runs before all other steps.
    let initialStep = try fields["vars"].flatMap { field throws(FlowRefusal) in try reader.readVariables(field) }
    var variables = reader.constants.variables
    guard let field = fields["steps"] else {
      throw FlowRefusal(pointer: "", message: "/steps is missing: the list of the flow's steps")
    }
    var steps = initialStep.map { [$0] } ?? []
    try reader.readSteps(field, into: &steps)
    do throws(FlowFailure) {
      // The lists that `collect` steps append to start out empty.
      for name in reader.lists { try variables.set(name, to: .strings([])) }
    } catch { throw FlowRefusal(pointer: field.pointer, message: "\(field.pointer) \(error.message)") }
    self.steps = steps
    self.variables = variables
    returnValue = try fields["return"].map { field throws(FlowRefusal) in
      reader.stepPointer = "/return"
      return try reader.template(field)
    }
    neededMembers = reader.neededMembers
  }

  /// Whether the flow can safely run again after an attempt with an unknown outcome. True if all its requests can.
  package var isRepeatable: Bool { steps.allSatisfy { $0.request?.isRepeatable ?? true } }

  /// The JSON pointer of the first request that says `"repeatable":false`.
  package var firstDeclaredWrite: String? {
    steps.lazy.compactMap(\.request).first { $0.declaredRepeatable == false }?.pointer
  }

  package var stepCount: Int { steps.count }

  /// Whether the flow has an `add` or `again` step, which adds tasks to its batch.
  package var addsTasks: Bool { steps.contains { if case .add = $0.action { true } else { false } } }
}
