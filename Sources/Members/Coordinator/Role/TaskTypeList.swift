import JSON

/// The task types that the cluster can run, as `GET /task-types` lists them.
struct TaskTypeList: Sendable {
  /// The names of the nodes that can run each type, by type name.
  let nodes: [String: [String]]
  /// A node's description of each type, such as its summary and arguments, by type name.
  private var descriptions: [String: JSONValue] = [:]

  init(nodes: [String: [String]]) { self.nodes = nodes }

  /// Adds the descriptions from a node's response to `GET /task-types`. An invalid response is ignored.
  mutating func addDescriptions(_ body: [UInt8]) {
    guard let list = try? JSONValue.parse(body) else { return }
    for type in list["task_types"]?.elements ?? [] {
      guard let name = type["name"]?.string, nodes[name] != nil, descriptions[name] == nil else { continue }
      descriptions[name] = type.detached
    }
  }

  var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.array("task_types") { array in
        for (name, members) in nodes.sorted(by: { $0.key < $1.key }) {
          array.object { type in
            type.member("name", name)
            descriptions[name]?.forEachMember { key, value in
              guard !(key == "name"), !(key == "nodes") else { return }
              type.member(key.string, value)
            }
            type.member("nodes", members.sorted())
          }
        }
      }
    }
    return writer.bytes
  }
}
