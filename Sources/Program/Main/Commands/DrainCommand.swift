import Flags
import HTTP
import JSON

extension Command {
  static let drain = Command(
    "drain", "NODE", "drains a node: it finishes its running tasks, leaves the cluster and exits",
    examples: ["ignareo drain node-1"],
    details: """
      NODE is a name from `ignareo nodes`, which also shows the progress. --coordinator accepts the HTTP address of \
      any member.
      Draining has the same effect as SIGTERM. To stop a coordinator, send it SIGTERM on its host.
      """,
    flags: ClusterClient.flags
  ) { flags in
    let name = try flags.operand("NODE")
    let wantsJSON = flags.has("json")
    return try ClusterClient.run(flags) { client in
      let answer = try await DrainCommand.ask(name, client)
      Terminal.write(wantsJSON ? answer.line : "\(Table.printable(name)) drains\n")
      return .well
    }
  }
}

enum DrainCommand {
  static func ask(_ name: String, _ client: ClusterClient) async throws(Failure) -> JSONValue {
    try await client.ask("/nodes/\(PercentEncoding.encoded(name))/drain", method: "POST")
  }
}
