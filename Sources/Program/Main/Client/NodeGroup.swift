import JSON

/// A group of cluster members for which `GET /nodes` reports the same problem or the same missing features. Grouping
/// lets a large cluster be reported with one line per group.
struct NodeGroup {
  private static let maxNamesShown = 3

  private(set) var members: [String]
  /// The problem, or the list of missing features, that the members have in common.
  let text: String
  /// Whether the members' `problem` is only a warning.
  let isWarning: Bool

  /// The members' names, abbreviated as in `a, b, c and 30 more`.
  var names: String {
    let first = members.prefix(Self.maxNamesShown).joined(separator: ", ")
    return members.count > Self.maxNamesShown ? "\(first) and \(members.count - Self.maxNamesShown) more" : first
  }

  /// Groups the members by their `problem` field. Errors come before warnings.
  static func withProblems(in response: JSONValue, named isWanted: (String) -> Bool = { _ in true }) -> [NodeGroup] {
    let all = groups(in: response) { $0["name"]?.string.map(isWanted) == true ? $0["problem"]?.string : nil }
    return all.filter { !$0.isWarning } + all.filter(\.isWarning)
  }

  /// Groups outdated members by which features of the coordinator's release they lack.
  static func outdated(in response: JSONValue) -> [NodeGroup] {
    groups(in: response) { $0["missing_features"]?.elements?.compactMap(\.string).joined(separator: "; ") }
  }

  private static func groups(in response: JSONValue, by text: (JSONValue) -> String?) -> [NodeGroup] {
    var groups = [NodeGroup]()
    var offsets = [String: Int]()
    response["nodes"]?.forEachElement { node in
      guard let name = node["name"]?.string, let text = text(node) else { return }
      if let offset = offsets[text] { return groups[offset].members.append(name) }
      offsets[text] = groups.count
      groups.append(NodeGroup(members: [name], text: text, isWarning: node["problem_severity"]?.string == "warning"))
    }
    return groups
  }
}
