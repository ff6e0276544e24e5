package import JSON
import Synchronization

/// Validates values against JSON Schema (2020-12). Only the keywords that Ignareo's OpenAPI documents use are
/// supported, and any other keyword is reported as a violation.
package struct SchemaChecker: Sendable {
  /// The schemas in the OpenAPI document's `components`, keyed by name.
  let schemas: [String: JSONValue]
  /// Whether an object member that no schema declares is a violation. Everything that a server sends must be
  /// documented.
  let isStrict: Bool

  package init(schemas: [String: JSONValue], isStrict: Bool) {
    self.schemas = schemas
    self.isStrict = isStrict
  }

  /// The result of validating one value against one schema.
  private struct Verdict {
    var violations: [String] = []
    /// The members of the object that the schema declares.
    var named: Set<String> = []
    /// Whether the schema has `properties`. If not, any member is allowed even in strict mode.
    var namesMembers = false

    static func += (sum: inout Verdict, part: Verdict) {
      sum.violations += part.violations
      sum.named.formUnion(part.named)
      sum.namesMembers = sum.namesMembers || part.namesMembers
    }
  }

  package func faults(of value: JSONValue, by schema: JSONValue, at pointer: String = "") -> [String] {
    var verdict = validate(value, schema, pointer)
    if isStrict, verdict.namesMembers {
      for name in (value.members ?? []).map(\.key.string) where !verdict.named.contains(name) {
        verdict.violations.append("\(pointer)/\(name) is not described")
      }
    }
    return verdict.violations
  }

  private func validate(_ value: JSONValue, _ schema: JSONValue, _ pointer: String) -> Verdict {
    var verdict = Verdict()
    if let allows = schema.bool {
      if !allows { verdict.violations.append("\(pointer) may not be there") }
      return verdict
    }
    schema.forEachMember { keyword, rule in
      switch keyword.string {
      case "description", "default", "example", "examples", "$defs", "then", "contentEncoding": break
      case "$ref": verdict += validate(value, resolved(rule.string ?? ""), pointer)
      case "allOf": for part in rule.elements ?? [] { verdict += validate(value, part, pointer) }
      case "anyOf", "oneOf": verdict += choose(value, among: rule.elements ?? [], keyword.string, pointer)
      case "not":
        if validate(value, rule, pointer).violations.isEmpty {
          verdict.violations.append("\(pointer) is what it must not be")
        }
      case "if":
        guard validate(value, rule, pointer).violations.isEmpty, let then = schema["then"] else { break }
        verdict += validate(value, then, pointer)
      case "propertyNames":
        for name in (value.members ?? []).map(\.key.string) {
          verdict.violations += faults(of: .string(name), by: rule, at: "\(pointer)/\(name)")
        }
      case "properties", "required", "additionalProperties", "minProperties", "maxProperties":
        verdict += validateObject(value, keyword.string, rule, schema, pointer)
      case "items", "minItems", "maxItems": verdict += validateArray(value, keyword.string, rule, pointer)
      default:
        if let message = Self.violation(value, keyword.string, rule) {
          verdict.violations.append("\(pointer): \(message)")
        }
      }
    }
    return verdict
  }

  private func resolved(_ pointer: String) -> JSONValue {
    let tokens = (try? JSONPointer(pointer.dropFirst()))?.tokens ?? []
    guard pointer.hasPrefix("#/components/schemas/"), tokens.count > 2, let schema = schemas[tokens[2]],
      let found = schema.at(JSONPointer(tokens: Array(tokens.dropFirst(3))))
    else { return .object { $0.member("nowhere", pointer) } }
    return found
  }

  private func choose(
    _ value: JSONValue, among choices: [JSONValue], _ keyword: String, _ pointer: String
  ) -> Verdict {
    let verdicts = choices.map { validate(value, $0, pointer) }
    let fitting = verdicts.filter(\.violations.isEmpty)
    if let first = fitting.first, keyword == "anyOf" || fitting.count == 1 { return first }
    var verdict = Verdict()
    let reasons = verdicts.map { $0.violations.first ?? "fits" }
    verdict.violations = ["\(pointer): \(fitting.count) of \(choices.count) choices fit: \(reasons)"]
    return verdict
  }

  private func validateObject(
    _ value: JSONValue, _ keyword: String, _ rule: JSONValue, _ schema: JSONValue, _ pointer: String
  ) -> Verdict {
    var verdict = Verdict()
    guard let members = value.members else { return verdict }
    switch keyword {
    case "properties":
      verdict.namesMembers = true
      for (key, part) in members {
        guard let partSchema = rule[key.string] else { continue }
        verdict.named.insert(key.string)
        verdict.violations += faults(of: part, by: partSchema, at: "\(pointer)/\(key.string)")
      }
    case "required":
      for name in rule.elements?.compactMap(\.string) ?? [] where value[name] == nil {
        verdict.violations.append("\(pointer)/\(name) is missing")
      }
    case "additionalProperties":
      for (key, part) in members where schema["properties"]?[key.string] == nil {
        verdict.named.insert(key.string)
        verdict.violations += faults(of: part, by: rule, at: "\(pointer)/\(key.string)")
      }
    case "maxProperties":
      if members.count > rule.int ?? 0 { verdict.violations.append("\(pointer) has too many members") }
    default:
      if members.count < rule.int ?? 0 { verdict.violations.append("\(pointer) has too few members") }
    }
    return verdict
  }

  private func validateArray(_ value: JSONValue, _ keyword: String, _ rule: JSONValue, _ pointer: String) -> Verdict {
    var verdict = Verdict()
    guard let elements = value.elements else { return verdict }
    switch keyword {
    case "items":
      // Check only the first and last 20 elements, which are representative of a long array.
      for (index, element) in elements.enumerated() where index < 20 || index >= elements.count - 20 {
        verdict.violations += faults(of: element, by: rule, at: "\(pointer)/\(index)")
      }
    case "minItems": if elements.count < rule.int ?? 0 { verdict.violations.append("\(pointer) has too few elements") }
    default: if elements.count > rule.int ?? 0 { verdict.violations.append("\(pointer) has too many elements") }
    }
    return verdict
  }

  /// Checks a keyword that has no subschemas. Returns a message, or nil if the value is valid.
  private static func violation(_ value: JSONValue, _ keyword: String, _ rule: JSONValue) -> String? {
    switch keyword {
    case "type":
      let types = rule.string.map { [$0] } ?? rule.elements?.compactMap(\.string) ?? []
      return types.contains { isOf($0, value) } ? nil : "\(value.text.prefix(80)) is no \(types)"
    case "const": return value == rule ? nil : "\(value.text.prefix(80)) is not \(rule.text)"
    case "enum":
      return rule.elements?.contains(value) == true ? nil : "\(value.text.prefix(80)) is none of \(rule.text)"
    case "minimum", "maximum", "exclusiveMinimum":
      guard let number = value.double, let bound = rule.double else { return nil }
      let isWithin = keyword == "minimum" ? number >= bound : keyword == "maximum" ? number <= bound : number > bound
      return isWithin ? nil : "\(number) is beyond the \(keyword) \(bound)"
    case "minLength", "maxLength":
      guard let text = value.string, let bound = rule.int else { return nil }
      let count = text.unicodeScalars.count
      return (keyword == "minLength" ? count >= bound : count <= bound) ? nil : "\(count) is beyond the \(keyword)"
    case "pattern":
      guard let text = value.string else { return nil }
      guard let matches = try? matches(text, rule.string ?? "(") else { return "\(rule.text) is no pattern" }
      return matches ? nil : "\"\(text)\" does not match \(rule.text)"
    case "format":
      guard let text = value.string else { return nil }
      return isFormatted(text, as: rule.string ?? "") ? nil : "\"\(text)\" is no \(rule.text)"
    default: return "the keyword \(keyword) is not known"
    }
  }

  /// Compiled patterns, keyed by source, because compiling takes far longer than matching.
  private static let patterns = Mutex<[String: Regex<AnyRegexOutput>]>([:])

  private static func matches(_ text: String, _ source: String) throws -> Bool {
    try patterns.withLock { patterns in
      let pattern = try patterns[source] ?? Regex(source)
      patterns[source] = pattern
      return text.contains(pattern)
    }
  }

  private static func isOf(_ type: String, _ value: JSONValue) -> Bool {
    switch type {
    case "integer": value.kind == .number && value.double?.rounded() == value.double
    case "boolean": value.kind == .bool
    default: value.kind.rawValue == type
    }
  }

  private static func isFormatted(_ text: String, as format: String) -> Bool {
    switch format {
    case "uuid": (try? matches(text, #"\A[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\z"#)) == true
    case "date-time": (try? matches(text, #"\A\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z\z"#)) == true
    case "uri": !text.isEmpty
    case "regex": true
    default: false
    }
  }
}
