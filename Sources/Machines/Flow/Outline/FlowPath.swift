internal import HTTP

/// The path from a flow's arguments to its URLs, for templates that encode what they fill into one.
package enum FlowPath: Sendable {
  case arguments
  /// A step, or a list of them.
  case step
  case addedTask, addedArguments
  case url
  case elsewhere

  /// - Parameter method: a step's verb, or the `method` of an `http` task, whose default is GET.
  package static func hasSideEffects(_ method: String?) -> Bool {
    method.map { !HTTPMethod.isSafe($0.uppercased()) } ?? false
  }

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
