internal import JSON
internal import Messages
internal import Net

/// Builds the response to a node's `GET /openapi.json` from the OpenAPI files that are embedded in the binary, plus a
/// schema for each registered task type.
enum NodeDescription {
  static func json(of types: TaskTypes) -> [UInt8] {
    var document = OpenAPIDocument(role: "node", version: Release.version)
    for type in types.sortedTypes {
      document.add(schema: argumentsName(type), arguments(of: type))
      document.add(schema: "Task.\(type.name)", task(of: type))
    }
    document.add(schema: "Task", anyTask(types))
    return document.json(routes: NodeRoute.Template.allCases)
  }

  // MARK: Task types

  /// The schema of a task of any type: the common fields, combined with the schema of exactly one task type.
  private static func anyTask(_ types: TaskTypes) -> JSONValue {
    .object { schema in
      schema.member("description", "One unit of work: a task type's name and its arguments.")
      schema.array("allOf") { parts in
        parts.raw(##"{"$ref":"#/components/schemas/TaskFields"}"##)
        parts.object { part in
          part.array("oneOf") { choices in
            for type in types.sortedTypes {
              choices.object { $0.member("$ref", "#/components/schemas/Task.\(type.name)") }
            }
          }
        }
        parts.raw(limitNeedsKey)
      }
    }
  }

  /// A schema rule that requires a task with a `limit` to have a rate-limit `key`.
  private static let limitNeedsKey: StaticString = #"""
    {"if":{"required":["limit"],"properties":{"limit":{"type":"object"}}},
    "then":{"required":["key"],"properties":{"key":{"type":"string"}}}}
    """#

  private static func task(of type: TaskType) -> JSONValue {
    // An omitted `args` defaults to `{}`, so it is required only if the type has required arguments.
    let needsArguments = type.schema["required"]?.elements?.isEmpty == false
    return .object { schema in
      schema.member("description", type.summary)
      schema.object("properties") { properties in
        properties.object("task") { $0.member("const", type.name) }
        properties.object("args") { $0.member("$ref", "#/components/schemas/\(argumentsName(type))") }
      }
      schema.member("required", needsArguments ? ["task", "args"] : ["task"])
    }
  }

  private static func argumentsName(_ type: TaskType) -> String { "Arguments.\(type.name)" }

  /// The type's argument schema, with its local `$ref` pointers rewritten to start at the root of the OpenAPI document.
  private static func arguments(of type: TaskType) -> JSONValue {
    let root = "#/components/schemas/\(argumentsName(type))"
    switch type.schema.kind {
    case .object: return rebasingReferences(type.schema, to: root)
    case .bool: return type.schema
    case .array, .string, .number, .null: return .bool(true)
    }
  }

  private static func rebasingReferences(_ value: JSONValue, to root: String) -> JSONValue {
    switch value.kind {
    case .object:
      .object { object in
        value.forEachMember { name, member in
          if name == "$ref", let pointer = member.string, pointer.hasPrefix("#") {
            object.member("$ref", root + pointer.dropFirst())
          } else {
            object.member(name.string, rebasingReferences(member, to: root))
          }
        }
      }
    case .array:
      .writing { $0.array { array in value.forEachElement { array.value(rebasingReferences($0, to: root)) } } }
    case .string, .number, .bool, .null: value
    }
  }
}
