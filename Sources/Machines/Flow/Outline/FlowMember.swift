package import JSON

/// Classifies a JSON member of a flow (a task that runs a scripted sequence of HTTP requests) by its name. Redaction
/// uses this to track credentials through the flow's variables.
package enum FlowMember {
  /// An object that assigns values to variables.
  case assignments
  /// Arbitrary user JSON, in which member names have no special meaning.
  case data
  /// A regular expression or a selector.
  case pattern
  /// A task that the flow adds to its batch.
  case task

  /// Returns nil for nested steps, and for the fields that a request shares with the `http` task type.
  package init?(_ name: String) {
    switch name {
    case "vars", "set", "collect", "again": self = .assignments
    case "return", "for_each": self = .data
    case "regex", "css": self = .pattern
    case "add": self = .task
    default: return nil
    }
  }

  /// The variable that a `for_each` step assigns, and the list of its values.
  package static func loopVariable(of step: JSONValue) -> (name: String, list: JSONValue)? {
    guard let list = step["for_each"], let name = step["as"]?.string else { return nil }
    return (name, list)
  }

  /// Returns the variables that the placeholders in a text refer to. The text need not be a valid template.
  package static func variables(in text: String) -> [String] {
    text.split(separator: "{{", omittingEmptySubsequences: false).dropFirst().map { placeholder in
      String(placeholder.drop { $0 == " " }.prefix { !"}./| ".contains($0) })
    }
  }
}
