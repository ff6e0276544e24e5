internal import HTTP

/// A position in the JSON arguments of a flow (a task that runs a scripted sequence of HTTP requests). Code that walks
/// the arguments uses it to recognize URLs, for example to encode the values that a template inserts into them.
package enum FlowPath: Sendable {
  /// The root object.
  case arguments
  /// A step, or a list of steps.
  case step
  /// The task in an `add` step, and that task's `args`.
  case addedTask, addedArguments
  case url
  /// Any position that cannot contain a request's URL.
  case elsewhere

  /// - Parameter method: a step's HTTP method, or the `method` of an `http` task. Nil means GET.
  package static func hasSideEffects(_ method: String?) -> Bool {
    method.map { !HTTPMethod.isSafe($0.uppercased()) } ?? false
  }

  /// Returns the position of a member of the object at this position.
  package func inside(_ member: String) -> FlowPath {
    switch (self, member) {
    case (.arguments, "steps"), (.addedArguments, "steps"), (.step, "poll"): .step
    case (.step, "add"): .addedTask
    case (.step, _) where FlowOutline.blocks.contains(member): .step
    case (.step, _) where RequestStep.Verb(rawValue: member) != nil: .url
    case (.addedTask, "args"): .addedArguments
    case (.addedArguments, "url"): .url
    default: .elsewhere
    }
  }
}
