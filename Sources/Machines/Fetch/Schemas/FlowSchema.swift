import Flow
package import JSON
import Messages

/// JSON Schema (2020-12) of the arguments of a flow, which is a task that runs a sequence of steps, such as HTTP
/// requests.
package enum FlowSchema {
  package static let value: JSONValue = .object { schema in
    schema.member("type", "object")
    schema.object("properties") { properties in
      properties.writeSchema(
        "vars", "variables; steps refer to them as {{name}}",
        #"{"shop":"http://shop.example"}"#,
        raw: #"{"type":"object","propertyNames":\#(name)}"#)
      properties.writeSchema(
        "steps",
        "run in order, with one cookie jar: requests (get, post, … with the arguments of http), poll … until, "
          + "extract, set, assert, sleep_s, wait_until, if, for_each, repeat, links, collect, add, again",
        #"[{"post":"http://shop.example/login","form":{"user":"ann"}},"#
          + #"{"get":"http://shop.example/orders","as":"orders"}]"#,
        raw: steps)
      properties.writeSchema(
        "return", "the task's value, with placeholders substituted; null if omitted", #"{"orders":"{{orders.json}}"}"#,
        raw: "{}")
      properties.writeSchema(
        "overrides", "headers, proxy, save, cookies and ignore_checks for its requests, as the flags of run set them",
        #"{"proxy":"http://proxy.example:3128"}"#, raw: FlowOverrides.schema)
    }
    schema.member("required", ["steps"])
    schema.member("additionalProperties", false)
    schema.object("$defs") { definitions in
      definitions.member("step", raw: step.utf8)
      definitions.member("steps", raw: steps.utf8)
      definitions.member("request") { writeRequest(into: &$0) }
      definitions.member("condition", raw: condition.utf8)
      definitions.member("conditions", raw: conditions.utf8)
      definitions.member("filled", raw: placeholder.utf8)
      definitions.member("seconds", raw: seconds.utf8)
    }
  }

  /// A URL with a placeholder is accepted without a scheme, because its beginning may be known only when the flow runs.
  private static let url = #"{"type":"string","pattern":"^([Hh][Tt][Tt][Pp][Ss]?://|.*\\{\\{)"}"#

  private static let name = #"{"type":"string","pattern":"^[A-Za-z_][A-Za-z0-9_-]*$"}"#

  private static let verbs = ["get", "post", "put", "patch", "delete", "head"]

  /// Writes the schema of a request step: a verb with the URL, a variable name for the response, and the arguments of
  /// `http`, each of which may be a placeholder.
  private static func writeRequest(into writer: inout JSONWriter) {
    writer.object { request in
      request.member("type", "object")
      request.object("properties") { properties in
        for verb in verbs { properties.member(verb, raw: url.utf8) }
        properties.member("as", raw: name.utf8)
        properties.member("repeatable", raw: #"{"type":"boolean"}"#.utf8)
        FetchSchema.value["properties"]?.forEachMember { name, field in
          // The step's verb member, such as `"get": URL`, replaces `url` and `method`.
          guard FetchArgument.namesInFlows.contains(name.string), !(name == "url"), !(name == "method") else { return }
          properties.object(name.string) { either in
            either.array("anyOf") { array in
              array.value(field)
              array.raw(##"{"$ref":"#/$defs/filled"}"##)
            }
          }
        }
      }
      request.array("oneOf") { array in
        for verb in verbs { array.object { $0.member("required", [verb]) } }
      }
      request.member("additionalProperties", false)
    }
  }

  private static let steps = ##"{"type":"array","minItems":1,"maxItems":1000,"items":{"$ref":"#/$defs/step"}}"##

  private static let step = compact(
    ##"""
    {"oneOf":[
    {"$ref":"#/$defs/request"},
    {"type":"object","properties":{"poll":{"$ref":"#/$defs/request"},"until":{"$ref":"#/$defs/condition"},
    "every_s":{"$ref":"#/$defs/seconds"},"for_s":{"$ref":"#/$defs/seconds"}},
    "required":["poll","until"],"additionalProperties":false},
    {"type":"object","properties":{"extract":{"type":"object","propertyNames":\##(name),"additionalProperties":
    {"type":"object","properties":{"from":{"type":"string"},"regex":{"type":"string"},"pointer":{"type":"string"},
    "css":{"type":"string"},"all":{"type":"boolean"}},"required":["from"],
    "anyOf":[{"required":["regex"]},{"required":["pointer"]},{"required":["css"]}],"additionalProperties":false}}},
    "required":["extract"],"additionalProperties":false},
    {"type":"object","properties":{"sleep_s":{"$ref":"#/$defs/seconds"}},
    "required":["sleep_s"],"additionalProperties":false},
    {"type":"object","properties":{"wait_until":{"type":"string"}},
    "required":["wait_until"],"additionalProperties":false},
    {"type":"object","properties":{"assert":{"$ref":"#/$defs/condition"},"message":{"type":"string"}},
    "required":["assert"],"additionalProperties":false},
    {"type":"object","properties":{"if":{"$ref":"#/$defs/condition"},"do":{"$ref":"#/$defs/steps"},
    "else":{"$ref":"#/$defs/steps"}},"required":["if","do"],"additionalProperties":false},
    {"type":"object","properties":{"for_each":{"anyOf":[{"type":"array"},{"$ref":"#/$defs/filled"}]},"as":\##(name),
    "do":{"$ref":"#/$defs/steps"},"at_once":{"type":"integer","minimum":1,"maximum":\##(FlowLimits.maxConcurrency)}},
    "required":["for_each","as","do"],"additionalProperties":false},
    {"type":"object","properties":{"add":{"type":"object","properties":{"task":{"type":"string"}},"required":["task"]},
    "once":{"type":"string"}},"required":["add"],"additionalProperties":false},
    {"type":"object","properties":{"again":{"type":"object","propertyNames":\##(name)},"once":{"type":"string"}},
    "required":["again"],"additionalProperties":false},
    {"type":"object","properties":{"repeat":{"$ref":"#/$defs/steps"},"until":{"$ref":"#/$defs/condition"},
    "most":{"type":"integer","minimum":1,"maximum":\##(FlowLimits.maxElements)}},
    "required":["repeat","until"],"additionalProperties":false},
    {"type":"object","properties":{"links":\##(name),"within":{"type":"string"},"as":\##(name)},
    "required":["links","as"],"additionalProperties":false},
    {"type":"object","properties":{"collect":{"type":"object","propertyNames":\##(name)}},
    "required":["collect"],"additionalProperties":false},
    {"type":"object","properties":{"set":{"type":"object","propertyNames":\##(name)}},
    "required":["set"],"additionalProperties":false}]}
    """##)

  private static let condition = compact(
    ##"""
    {"oneOf":[
    {"type":"object","properties":{"from":{"type":"string"},"pointer":{"type":"string"},"equals":true,
    "not_equals":true,"matches":{"type":"string","format":"regex"},"exists":{"type":"boolean"},
    "less_than":{"type":["number","string"]},"greater_than":{"type":["number","string"]}},
    "required":["from"],"minProperties":2,"additionalProperties":false},
    {"type":"object","properties":{"all":{"$ref":"#/$defs/conditions"}},
    "required":["all"],"additionalProperties":false},
    {"type":"object","properties":{"any":{"$ref":"#/$defs/conditions"}},
    "required":["any"],"additionalProperties":false},
    {"type":"object","properties":{"not":{"$ref":"#/$defs/condition"}},
    "required":["not"],"additionalProperties":false}]}
    """##)

  private static let conditions = ##"{"type":"array","minItems":1,"items":{"$ref":"#/$defs/condition"}}"##

  /// A string that consists of a single placeholder, and so may become a value of any type. The schema refers to it as
  /// `#/$defs/filled`.
  private static let placeholder = compact(
    ##"""
    {"type":"string","pattern":"^\\{\\{[^{}]+\\}\\}$",
    "description":"{{name}}, {{answer.json/id}}, {{$uuid}}, {{$now}}, or with functions, {{name|trim|url}}:
     \##(FlowPlan.functions.joined(separator: ", "))"}
    """##)
  private static let seconds =
    ##"{"anyOf":[{"type":"number","minimum":0,"maximum":2592000},{"$ref":"#/$defs/filled"}]}"##

  /// Removes line breaks, because the schema is also printed as a line of NDJSON.
  private static func compact(_ text: String) -> String {
    String(decoding: text.utf8.filter { $0 != 0x0a }, as: UTF8.self)
  }
}
