import JSON

/// Members of which `GET /nodes` says the same, so that a large cluster needs one line for them.
struct NodeGroup {
  private static let namesShown = 3

  private(set) var members: [String]
  let text: String
  /// Whether the members' `problem` is only a warning.
  let isWarning: Bool

  /// `a, b, c and 30 more`.
  var names: String {
    let first = members.prefix(Self.namesShown).joined(separator: ", ")
    return members.count > Self.namesShown ? "\(first) and \(members.count - Self.namesShown) more" : first
  }

  /// By their `problem`, errors first.
  static func withProblems(in response: JSONValue, named isWanted: (String) -> Bool = { _ in true }) -> [NodeGroup] {
    let all = groups(in: response) { $0["name"]?.string.map(isWanted) == true ? $0["problem"]?.string : nil }
    return all.filter { !$0.isWarning } + all.filter(\.isWarning)
  }

  /// By the features of the coordinator's release that they lack.
  static func outdated(in response: JSONValue) -> [NodeGroup] {
    groups(in: response) { $0["missing_features"]?.elements?.compactMap(\.string).joined(separator: "; ") }
  }

  private static func groups(in response: JSONValue, by text: (JSONValue) -> String?) -> [NodeGroup] {
    var (groups, offsets) = ([NodeGroup](), [String: Int]())
    response["nodes"]?.forEachElement { node in
      guard let name = node["name"]?.string, let text = text(node) else { return }
      if let offset = offsets[text] { return groups[offset].members.append(name) }
      offsets[text] = groups.count
      groups.append(NodeGroup(members: [name], text: text, isWarning: node["problem_severity"]?.string == "warning"))
    }
    return groups
  }
}
