package import JSON
internal import Substitution

/// A task that a flow (a task that runs a scripted sequence of HTTP requests) adds to its batch.
package struct FlowChild: Sendable {
  /// The task as a JSON object. For an `again` step, only the changes to the flow's own task.
  package let task: JSONValue
  /// Whether the task comes from an `again` step.
  package let isAgain: Bool
  /// The deduplication key. A batch accepts only the first task with a given key.
  package let deduplicationKey: String?
}

/// A flow step that adds a task to the batch. `add` adds any task, and `again` adds the same flow with other values for
/// its variables.
struct AddStep: Sendable {
  /// The template for one member of the added task's `args`, by how its placeholders are filled in.
  enum Argument: Sendable {
    /// An ordinary member, which needs no special treatment.
    case value(Template)
    /// The `url` of an added `http` task. The inserted values are encoded and validated as parts of a URL.
    case url(Template)
    /// The `vars` of an added flow. They are escaped, so that the flow does not interpret response data as
    /// placeholders.
    case variables(Template)
  }

  /// Whether the step is `again` instead of `add`.
  let isAgain: Bool
  /// The task's fields. They exclude `args` if `arguments` is set.
  var fields: [(name: String, value: Template)] = []
  /// The members of `args`, for an added flow or `http` task.
  var arguments: [(name: String, value: Argument)]?
  /// The template of the deduplication key.
  var deduplicationKey: [Template.Piece]?

  /// Fills in the templates and returns the task to add.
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
    let key = try deduplicationKey.map { pieces throws(FlowFailure) in try variables.text(pieces) }
    return FlowChild(task: task, isAgain: isAgain, deduplicationKey: key)
  }

  private func write(
    _ argument: Argument, into writer: inout JSONWriter, _ variables: inout Variables
  ) throws(FlowFailure) {
    switch argument {
    case .value(let template): try variables.write(template, into: &writer)
    case .url(let template):
      // The method matters because the rules for values in a URL depend on whether the request has side effects.
      var method: JSONValue?
      if case .value(let given)? = arguments?.first(where: { $0.name == "method" })?.value {
        method = try variables.render(given)
      }
      try variables.write(template, into: &writer, isURL: true, hasSideEffects: FlowPath.hasSideEffects(method?.string))
    case .variables(let template):
      let values = try variables.render(template)
      // The added flow would reject such a value, and escaping recurses once per nesting level.
      guard !values.isNested(deeperThan: FlowLimits.maxNesting) else {
        throw FlowFailure(.tooLarge, "the vars of the added flow are nested deeper than \(FlowLimits.maxNesting)")
      }
      // Charge the escaping to the work budget, which limits how much the flow computes without yielding.
      try variables.spend(values.bytes.count)
      writer.value(FlowText.escaped(values))
    }
  }
}
