package import JSON

/// The structure of a flow, for coordinators and clients, which route and fill in flows without checking them.
package enum FlowOutline {
  /// The members of a step that hold further steps.
  private static let blocks = ["do", "else", "repeat"]
  /// More than a node accepts.
  private static let depthLimit = 16

  /// Whether this member of a step holds steps or, for a poll, a request.
  package static func holdsSteps(_ member: String) -> Bool { member == "poll" || blocks.contains(member) }

  /// The steps at any depth, in the order of the text. Nil if they are not a list, or are nested too deeply.
  package static func steps(of args: JSONValue?) -> [JSONValue]? {
    var steps: [JSONValue] = []
    return args?["steps"].map { append($0, to: &steps, depth: 0) } == true ? steps : nil
  }

  /// Whether the step needs `MessageVersion.scraping`.
  package static func usesScraping(_ step: JSONValue) -> Bool {
    var uses = false
    step.forEachMember { key, value in
      switch key {
      case "if", "for_each", "repeat", "links", "collect": uses = true
      case "extract": value.forEachMember { uses = uses || $1["css"] != nil || $1["all"] != nil }
      default: break
      }
    }
    return uses
  }

  private static func append(_ list: JSONValue, to steps: inout [JSONValue], depth: Int) -> Bool {
    guard list.kind == .array, depth <= depthLimit else { return false }
    var isValid = true
    list.forEachElement { step in
      steps.append(step)
      step.forEachMember { key, value in
        guard value.kind == .array, blocks.contains(key.string) else { return }
        isValid = append(value, to: &steps, depth: depth + 1) && isValid
      }
    }
    return isValid
  }
}
