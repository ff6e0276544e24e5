package import HTTP
import Swim

/// The filter in the query of a request to `/nodes`, which lists the cluster's members:
/// `?state=alive&role=node&tag=zone=a&find=rack-7`.
///
/// A member must have one of the states, one of the roles, and all of the tags. Its name must contain the value of
/// `find`, ignoring case. An omitted parameter matches every member. `state` and `role` may be repeated, or hold
/// comma-separated values.
package struct NodesFilter: Equatable, Sendable {
  package var states: Set<String>
  package var roles: Set<String>
  /// The required tags, each as `KEY=VALUE`. Tags are labels that an operator gives a member with `--tag`.
  package var tags: [String]
  /// The lowercase substring that a member's name must contain; empty matches every name.
  private var nameSubstring = ""

  package static let everything = NodesFilter(states: [], roles: [], tags: [])

  package init(states: Set<String>, roles: Set<String>, tags: [String]) {
    self.states = states
    self.roles = roles
    self.tags = tags
  }

  /// - Throws: if a state or role is unknown, or a tag has no `=`. Returning an empty list instead would hide the typo.
  package init(_ query: Query) throws(NodesFilterError) {
    states = try Self.names(query, "state", of: MemberState.allCases.map { "\($0)" })
    roles = try Self.names(query, "role", of: MemberRole.allCases.map(\.rawValue) + ["other"])
    tags = query.values("tag")
    nameSubstring = query["find"]?.lowercased() ?? ""
    for tag in tags where !tag.contains("=") {
      throw NodesFilterError(text: "tag '\(tag)' is not of the form KEY=VALUE")
    }
  }

  package func matches(_ member: ClusterMember) -> Bool {
    (nameSubstring.isEmpty || member.name.lowercased().contains(nameSubstring))
      && (states.isEmpty || states.contains("\(member.state)"))
      && (roles.isEmpty || roles.contains(member.meta.roleName))
      && tags.allSatisfy { tag in
        let parts = tag.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        return member.meta.tags[String(parts[0])] == String(parts[1])
      }
  }

  private static func names(
    _ query: Query, _ name: String, of known: [String]
  ) throws(NodesFilterError) -> Set<String> {
    let given = query.values(name).flatMap { $0.split(separator: ",") }.map(String.init)
    for value in given where !known.contains(value) {
      throw NodesFilterError(text: "\(name) '\(value)' is not one of \(known.joined(separator: ", "))")
    }
    return Set(given)
  }
}

/// An invalid filter or paging parameter in a `/nodes` request.
package struct NodesFilterError: Error, Equatable {
  package let text: String
}
