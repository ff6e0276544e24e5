import JSON

/// A group of cluster members for which `GET /nodes` reports the same problem. Grouping lets a large cluster be
/// reported with one line per group.
struct NodeGroup {
  private static let maxNamesShown = 3

  private(set) var members: [String]
  /// The problem that the members have in common.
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
    var groups = [NodeGroup]()
    var offsets = [String: Int]()
    response["nodes"]?.forEachElement { node in
      guard let name = node["name"]?.string, isWanted(name), let text = node["problem"]?.string else { return }
      if let offset = offsets[text] { return groups[offset].members.append(name) }
      offsets[text] = groups.count
      groups.append(NodeGroup(members: [name], text: text, isWarning: node["problem_severity"]?.string == "warning"))
    }
    return groups.filter { !$0.isWarning } + groups.filter(\.isWarning)
  }
}
