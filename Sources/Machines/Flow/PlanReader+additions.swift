internal import JSON
internal import Substitution

/// Parses the steps by which a flow (a task that runs a scripted sequence of HTTP requests) adds tasks to its batch.
/// `add` adds any task, and `again` adds the same flow with other values for its `vars`.
extension PlanReader {
  mutating func again(_ field: Field) throws(FlowRefusal) -> Step.Action {
    let fields = try fields(of: field, known: ["again", "once"])
    guard let changes = fields["again"] else { throw refused(field, "needs an object of vars for again") }
    for (name, member) in try members(of: changes) where !parameters.contains(name) {
      let known = parameters.isEmpty ? "it has none" : "they are \(parameters.joined(separator: ", "))"
      throw refused(member, "is not one of the flow's vars; \(known)")
    }
    let arguments = [("vars", AddStep.Argument.variables(try template(changes)))]
    // The `once` field is the deduplication key of the added task.
    return .add(AddStep(isAgain: true, arguments: arguments, deduplicationKey: try once(fields)))
  }

  mutating func addition(_ field: Field) throws(FlowRefusal) -> Step.Action {
    let fields = try fields(of: field, known: ["add", "once"])
    guard let task = fields["add"] else { throw refused(field, "needs a task for add") }
    let members = try members(of: task)
    // The task type must be a literal. Data that is inserted into an added flow has to be escaped, so that it is not
    // read as placeholders. That happens only if the type is known here to be `flow`.
    guard let type = task.value["task"]?.string, !type.utf8.contains(UInt8(ascii: "{")) else {
      throw refused(task, "needs task: the name of a task type, such as \"http\", without placeholders")
    }
    var step = AddStep(isAgain: false, deduplicationKey: try once(fields))
    for (name, member) in members {
      if name == "args", type == "flow" {
        step.arguments = try flowArguments(member)
      } else if name == "args", type == "http", member.value.kind == .object {
        step.arguments = try self.members(of: member).map { name, member throws(FlowRefusal) in
          (name, name == "url" ? .url(try template(member)) : .value(try template(member)))
        }
      } else {
        step.fields.append((name, try template(member)))
      }
    }
    return .add(step)
  }

  /// Parses the step's `once` field, which is the added task's deduplication key.
  private mutating func once(_ fields: [String: Field]) throws(FlowRefusal) -> [Template.Piece]? {
    try fields["once"].map { text throws(FlowRefusal) in try pieces(text) }
  }

  /// Parses the arguments of an added flow. Only `vars` is filled in, because the placeholders in `steps` and `return`
  /// belong to the added flow.
  private mutating func flowArguments(_ field: Field) throws(FlowRefusal) -> [(String, AddStep.Argument)] {
    let fields = try fields(of: field, known: FlowPlan.fields)
    guard let steps = fields["steps"] else { throw refused(field, "needs steps") }
    let names = try fields["vars"].map { vars throws(FlowRefusal) in try members(of: vars) } ?? []
    // Parse the added flow only to validate it. Its steps are passed on as written.
    try inAddedFlow(field) { reader throws(FlowRefusal) in
      for (name, member) in names { try reader.define(try reader.newName(name, at: member), as: .value) }
      reader.parameters = names.map(\.name)
      var unused: [Step] = []
      try reader.readSteps(steps, into: &unused)
      if let value = fields["return"] { _ = try reader.template(value) }
    }
    return try FlowPlan.fields.compactMap { name in fields[name].map { (name, $0) } }
      .map { name, member throws(FlowRefusal) in
        (name, name == "vars" ? .variables(try template(member)) : .value(.constant(member.value)))
      }
  }
}
