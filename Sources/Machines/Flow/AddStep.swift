package import JSON
internal import Substitution

/// A task that a flow adds to its batch.
package struct FlowChild: Sendable {
  /// A task object; for `again`, the changes to the flow's own task.
  package let task: JSONValue
  package let isAgain: Bool
  package let once: String?
}

/// `add` or `again`.
struct AddStep: Sendable {
  enum Argument: Sendable {
    case value(Template)
    case url(Template)
    /// The `vars` of a flow, which must not take data from a response for placeholders.
    case variables(Template)
  }

  let isAgain: Bool
  /// The task's fields, without `args` if that is written as an object.
  var fields: [(name: String, value: Template)] = []
  var arguments: [(name: String, value: Argument)]?
  var once: [Template.Piece]?

  func child(_ variables: inout Variables) throws(FlowFailure) -> FlowChild {
    let task: JSONValue = try .object { task throws(FlowFailure) in
      for (name, template) in fields {
        task.key(name)
        try variables.write(template, into: &task)
      }
      guard let arguments else { return }
      try task.object("args") { object throws(FlowFailure) in
        for (name, argument) in arguments {
          object.key(name)
          try write(argument, into: &object, &variables)
        }
      }
    }
    let key = try once.map { pieces throws(FlowFailure) in try variables.text(pieces) }
    return FlowChild(task: task, isAgain: isAgain, once: key)
  }

  private func write(
    _ argument: Argument, into writer: inout JSONWriter, _ variables: inout Variables
  ) throws(FlowFailure) {
    switch argument {
    case .value(let template): try variables.write(template, into: &writer)
    case .url(let template):
      var method: JSONValue?
      if case .value(let given)? = arguments?.first(where: { $0.name == "method" })?.value {
        method = try variables.render(given)
      }
      try variables.write(template, into: &writer, isURL: true, hasSideEffects: FlowPath.hasSideEffects(method?.string))
    case .variables(let template):
      let values = try variables.render(template)
      // The child would refuse it, and escaping walks each level.
      guard !values.isNested(deeperThan: FlowLimits.nesting) else {
        throw FlowFailure(.tooLarge, "the vars of the added flow are nested deeper than \(FlowLimits.nesting)")
      }
      try variables.spend(values.bytes.count)
      writer.value(FlowText.escaped(values))
    }
  }
}
