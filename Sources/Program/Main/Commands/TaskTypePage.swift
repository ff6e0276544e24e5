import Flags
import Ignareo
import JSON

/// The help page of one task type. It describes the type's arguments in prose, based on their JSON Schema.
struct TaskTypePage {
  /// The task type as JSON, with the members `name`, `summary` and `arguments` (a JSON Schema).
  let type: JSONValue

  init(builtIn name: String) throws(UsageError) {
    let types = TaskTypes.builtIn.sortedTypes
    guard let type = types.first(where: { $0.name == name }) else {
      let typeNames = types.map(\.name).joined(separator: ", ")
      throw UsageError(
        "'\(Table.printable(name))' is not a built-in task type (\(typeNames)); "
          + "`ignareo tasks \(Table.printable(name))` queries the cluster")
    }
    self.type = .object {
      $0.member("name", type.name)
      $0.member("summary", type.summary)
      $0.member("arguments", type.schema)
    }
  }

  /// Finds the task type `name` in `response`, the body returned by `GET /task-types`.
  init(_ name: String, in response: JSONValue) throws(Failure) {
    let types = response["task_types"]?.elements ?? []
    guard let type = types.first(where: { $0["name"]?.string == name }) else {
      let typeNames = types.compactMap { $0["name"]?.string }
      let hint = NearestName.of(name, among: typeNames).map { "; did you mean \($0)?" } ?? ""
      throw Failure("no node has the task type '\(Table.printable(name))'\(hint); `ignareo tasks` lists them")
    }
    self.type = type
  }

  func text(width: Int) -> String {
    let name = type["name"]?.string ?? "?"
    let schema = type["arguments"]
    var lines = ["\(Table.printable(name)): \(Table.printable(type["summary"]?.string ?? ""))", ""]
    let required = Set(schema?["required"]?.elements?.compactMap(\.string) ?? [])
    var arguments = HelpTable()
    for (key, argument) in schema?["properties"]?.members ?? [] {
      arguments.add(
        key.string, Self.describe(argument, isRequired: required.contains(key.string)), example(key, argument))
    }
    let text = arguments.text(indent: 2, width: width)
    lines.append(text.isEmpty ? "  Its arguments may be any JSON value." : String(text.dropLast()))
    lines += [
      "", "As a task:  {\"task\":\"\(name)\",\"args\":\(sample(schema, required))}",
      "`ignareo help submit` describes a task's other fields: attempts, timeout_s, key and limit, and more.",
    ]
    return lines.map { HelpTable.wrappingLongLines($0, to: width) + "\n" }.joined()
  }

  private static func describe(_ argument: JSONValue, isRequired: Bool) -> String {
    let defaultText = argument["default"].map { "default \($0.text)" }
    let summary = argument["description"]?.string ?? argument["type"]?.string ?? "any JSON value"
    return Table.printable(summary) + (isRequired ? " (required)" : defaultText.map { " (\($0))" } ?? "")
  }

  private func example(_ key: JSONKey, _ argument: JSONValue) -> String {
    argument["examples"]?.elements?.first.map { "\"\(key.string)\":\(Table.printable($0.text))" } ?? ""
  }

  /// Returns a JSON object with the example value of each required argument.
  private func sample(_ schema: JSONValue?, _ required: Set<String>) -> String {
    let members = (schema?["properties"]?.members ?? []).filter { required.contains($0.key.string) }
    return "{" + members.map { example($0.key, $0.value) }.joined(separator: ",") + "}"
  }
}
