import Clockwork
import Flags
import JSON

extension Command {
  static let tasks = Command(
    "tasks", "[TYPE]", "lists the task types that the cluster can run, or explains one",
    examples: ["ignareo tasks", "ignareo tasks http"],
    details: "`ignareo help tasks http` explains a built-in type without a cluster.",
    flags: ClusterClient.flags
  ) { flags in
    try flags.expectOperands(atMost: 1)
    let name = flags.operands.first
    return try ClusterClient.run(flags) { client in
      let response = try await client.fetchJSON("/task-types")
      if let name {
        let page = try TaskTypePage(name, in: response)
        Terminal.write(client.wantsJSON ? page.type.line : page.text(width: Terminal.outputColumns))
        return .success
      }
      client.print(response, as: TasksCommand.text(response, width: Terminal.outputColumns))
      return .success
    }
  }
}

/// Formats the list of task types that `ignareo tasks` prints.
enum TasksCommand {
  /// Returns a table if it fits into `width` columns. Some types have too many arguments for one line, so the fallback
  /// is a paragraph for each type.
  static func text(_ response: JSONValue, width: Int) -> String {
    let table = table(response)
    guard table.split(separator: "\n").contains(where: { TextWidth.of(String($0)) > width }) else { return table }
    var types = HelpTable()
    response["task_types"]?.forEachElement { type in
      types.add(
        Table.printable(type["name"]?.string ?? "-"), Table.printable(type["summary"]?.string ?? ""),
        Table.printable(arguments(type["arguments"])))
    }
    return types.text(width: width)
  }

  /// Formats `response`, the body returned by `GET /task-types`: `{"task_types":[{"name","summary","arguments"}]}`,
  /// where `arguments` is a JSON Schema.
  static func table(_ response: JSONValue) -> String {
    var table = Table([.left("TASK"), .left("WHAT IT DOES"), .left("ARGUMENTS")])
    response["task_types"]?.forEachElement { type in
      table.add([type["name"]?.string ?? "-", type["summary"]?.string ?? "", arguments(type["arguments"])])
    }
    return table.rows.isEmpty ? "no task types: no usable node has joined yet; see `ignareo nodes`\n" : table.text()
  }

  /// Lists the schema's property names, with the optional ones in brackets.
  private static func arguments(_ schema: JSONValue?) -> String {
    guard let properties = schema?["properties"]?.members, !properties.isEmpty else { return "any" }
    let required = Set(schema?["required"]?.elements?.compactMap(\.string) ?? [])
    let names = properties.map { required.contains($0.key.string) ? $0.key.string : "[\($0.key.string)]" }
    return names.joined(separator: " ")
  }
}
