package import JSON

/// What a member of a flow's arguments or of a step holds, for redaction, which follows credentials through variables.
package enum FlowMember {
  /// An object that assigns values to variables.
  case assignments
  /// JSON of the user's own, in which no member name has a meaning.
  case data
  /// A regular expression or a selector.
  case pattern
  case task

  /// Nil for steps, and for the fields that a request shares with `http`.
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

  /// The variables that the placeholders in a text name. The text need not be a valid template.
  package static func variables(in text: String) -> [String] {
    text.split(separator: "{{", omittingEmptySubsequences: false).dropFirst().map { placeholder in
      String(placeholder.drop { $0 == " " }.prefix { !"}./| ".contains($0) })
    }
  }
}
