package import JSON
internal import Substitution

/// A flow as data, checked wholly: every verb, field, name, pattern and pointer, before anything is sent.
package struct FlowPlan: Sendable {
  let steps: [Step]
  /// Filled in already, but for what only the running flow has.
  let variables: Variables
  let value: Template?
  /// By variable: the parts of its answer that something refers to, so that nothing else is kept.
  let needs: [String: Set<ResponseMember>]

  /// The machine ignores `overrides`, which its shell applies to each request.
  static let fields = ["vars", "steps", "return", "overrides"]

  /// Of what may stand behind a name: `{{name|url}}`.
  package static let functions = TextFunction.allCases.map(\.rawValue)

  /// Reads a flow's arguments: `{"vars":{…},"steps":[…],"return":…}`.
  ///
  /// - Throws: `FlowRefusal` with the pointer of the step at fault.
  package init(_ arguments: JSONValue, rules: RequestRules) throws(FlowRefusal) {
    var reader = PlanReader(rules: rules)
    let fields = try reader.fields(
      of: PlanReader.Field(value: arguments, place: ""), known: Self.fields)
    let first = try fields["vars"].flatMap { field throws(FlowRefusal) in try reader.readVariables(field) }
    var variables = reader.constants.variables
    guard let field = fields["steps"] else {
      throw FlowRefusal(pointer: "", message: "/steps is missing: the list of the flow's steps")
    }
    var steps = first.map { [$0] } ?? []
    try reader.readSteps(field, into: &steps)
    do throws(FlowFailure) {
      for name in reader.lists { try variables.set(name, to: .strings([])) }
    } catch { throw FlowRefusal(pointer: field.place, message: "\(field.place) \(error.message)") }
    (self.steps, self.variables) = (steps, variables)
    value = try fields["return"].map { field throws(FlowRefusal) in
      reader.step = "/return"
      return try reader.template(field)
    }
    needs = reader.needs
  }

  /// May it run again when nobody knows how far it came? If each of its requests may be made again.
  package var isRepeatable: Bool { steps.allSatisfy { $0.request?.verb.isIdempotent ?? true } }

  package var stepCount: Int { steps.count }

  /// Whether it has a step that needs a batch.
  package var addsTasks: Bool { steps.contains { if case .add = $0.action { true } else { false } } }
}
