internal import JSON
internal import Pattern
internal import Substitution

/// Parses the conditions, variable references and regular expressions of a flow (a task that runs a scripted sequence
/// of HTTP requests).
extension PlanReader {
  private static let tests = ["equals", "not_equals", "matches", "exists", "less_than", "greater_than"]

  mutating func condition(_ field: Field, depth: Int = 0) throws(FlowRefusal) -> Condition {
    guard depth <= FlowLimits.maxNesting else { throw refused(field, "is nested deeper than \(FlowLimits.maxNesting)") }
    let fields = try fields(
      of: field, known: ["from", "pointer", "all", "any", "not"] + Self.tests, nullable: ["equals", "not_equals"])
    for combinator in ["all", "any", "not"] {
      guard let operand = fields[combinator] else { continue }
      guard fields.count == 1 else { throw refused(operand, "must be the only field of its condition") }
      if combinator == "not" { return .not(try condition(operand, depth: depth + 1)) }
      var parts: [Condition] = []
      for element in try elements(of: operand) { parts.append(try condition(element, depth: depth + 1)) }
      guard !parts.isEmpty else { throw refused(operand, "must contain at least one condition") }
      return combinator == "all" ? .all(parts) : .any(parts)
    }
    let reference = try source(fields, of: field)
    var tests: [Condition.Test] = []
    for name in Self.tests { if let operand = fields[name] { tests.append(try test(name, operand)) } }
    guard !tests.isEmpty else {
      throw refused(field, "has no operator; known: \((Self.tests + ["all", "any", "not"]).joined(separator: ", "))")
    }
    return .holds(reference, tests)
  }

  private mutating func test(_ name: String, _ operand: Field) throws(FlowRefusal) -> Condition.Test {
    switch name {
    case "equals": return .equals(try template(operand))
    case "not_equals": return .notEquals(try template(operand))
    case "matches": return .matches(try pattern(operand))
    case "less_than": return .lessThan(try number(operand))
    case "greater_than": return .greaterThan(try number(operand))
    default:
      guard let wanted = operand.value.bool else { throw refused(operand, "must be true or false") }
      return .exists(wanted)
    }
  }

  private mutating func number(_ field: Field) throws(FlowRefusal) -> Template {
    let template = try template(field)
    if let value = try constantValue(template, in: field), ResolvedValue.value(value).number == nil {
      throw refused(field, "must be a number")
    }
    return template
  }

  /// Parses the variable reference in `from`, and appends the optional JSON pointer in `pointer`.
  mutating func source(_ fields: [String: Field], of field: Field) throws(FlowRefusal) -> Reference {
    guard let from = fields["from"] else { throw refused(field, "needs from: the variable to read") }
    var reference = try parseReference(try string(from), in: from)
    if let pointer = fields["pointer"] {
      let text = try string(pointer)
      do throws(JSONError) { reference = reference.appending(try JSONPointer(text)) } catch {
        throw refused(pointer, "is not a valid JSON pointer: \(error.message)")
      }
    }
    return try resolved(reference, in: from)
  }

  /// Parses a reference without checking that its variable is defined. `extended` allows functions, as in `name|trim`,
  /// and built-in variables such as `$uuid`.
  private func parseReference(_ text: String, in field: Field) throws(FlowRefusal) -> Reference {
    do throws(Reference.ParseError) { return try Reference(text, extended: true) } catch {
      throw refused(field, Template.errorMessage(error, about: text))
    }
  }

  /// Compiles a regular expression. Equal patterns are compiled once. The total compiled size is limited, because
  /// `{m,n}` can expand a short pattern into a very large program.
  mutating func pattern(_ field: Field) throws(FlowRefusal) -> Pattern {
    let text = try string(field)
    let key = Array(text.utf8)
    if let pattern = patterns[key] { return pattern }
    let limit = min(patternSizeLeft, PatternLimits.maxProgramSize)
    do throws(PatternError) {
      let pattern = try Pattern(text, sizeLimit: limit)
      patterns[key] = pattern
      patternSizeLeft -= pattern.size
      return pattern
    } catch {
      if error.code == .programTooLarge, limit < PatternLimits.maxProgramSize {
        throw refused(
          field,
          "makes the flow's patterns too large: with repetitions expanded, the limit is \(FlowLimits.maxPatternSize) "
            + "instructions in total; use smaller counts, * or +, or reuse a pattern")
      }
      throw refused(field, "is not a supported regular expression: \(error)")
    }
  }
}
