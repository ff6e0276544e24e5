internal import JSON
internal import Pattern
internal import Substitution

/// A condition in an `if`, `until` or `assert` of a flow (a task that runs a scripted sequence of HTTP requests).
/// Evaluation is charged to the flow's work budget, which limits how much the flow computes without yielding.
indirect enum Condition: Sendable {
  case all([Condition])
  case any([Condition])
  case not(Condition)
  /// True if the referenced value passes all the tests.
  case holds(Reference, [Test])

  /// A test of a value. A `Template` is an operand that may contain `{{name}}` placeholders.
  enum Test: Sendable {
    case equals(Template)
    case notEquals(Template)
    case matches(Pattern)
    case exists(Bool)
    case lessThan(Template)
    case greaterThan(Template)
  }
}

extension Condition {
  /// The fixed cost of a comparison, charged to the work budget regardless of the size of the values.
  private static let comparisonCost = 16

  /// - Throws: if the work budget is exhausted or an operand is missing.
  func holds(_ variables: inout Variables) throws(FlowFailure) -> Bool {
    switch self {
    case .all(let parts):
      for part in parts where try !part.holds(&variables) { return false }
      return true
    case .any(let parts):
      for part in parts where try part.holds(&variables) { return true }
      return false
    case .not(let part): return try !part.holds(&variables)
    case .holds(let reference, let tests):
      try variables.spend(Self.comparisonCost)
      let found = try variables.find(reference)
      for test in tests where try !test.holds(found, &variables) { return false }
      return true
    }
  }

  /// Describes why the condition is false, using the actual value: `item.json/ready was false`.
  func failureReason(_ variables: inout Variables) -> String {
    switch self {
    case .all(let parts):
      for part in parts where (try? part.holds(&variables)) == false { return part.failureReason(&variables) }
      return "not true: \(text)"
    case .any(let parts):
      var reasons: [String] = []
      for part in parts.prefix(3) { reasons.append(part.failureReason(&variables)) }
      return reasons.joined(separator: ", ")
    case .not(let part): return "it was true that \(part.text)"
    case .holds(let reference, _): return "\(reference.text) was \(variables.summary(of: reference))"
    }
  }

  /// The condition in words. The text includes only values that the flow's author wrote, and no response data.
  var text: String {
    switch self {
    case .all(let parts): "all of (\(parts.map(\.text).joined(separator: "; ")))"
    case .any(let parts): "any of (\(parts.map(\.text).joined(separator: "; ")))"
    case .not(let part): "not (\(part.text))"
    case .holds(let reference, let tests):
      "\(reference.text) \(tests.map(\.text).joined(separator: " and "))"
    }
  }
}

extension Condition.Test {
  fileprivate func holds(_ found: ResolvedValue?, _ variables: inout Variables) throws(FlowFailure) -> Bool {
    switch self {
    case .exists(let wanted): return (found != nil) == wanted
    case .equals(let operand): return try variables.equal(found, operand)
    case .notEquals(let operand): return try !variables.equal(found, operand)
    case .matches(let pattern):
      guard let found else { return false }
      return try variables.search(pattern, in: try variables.text(of: found), groups: 0) != nil
    case .lessThan(let operand):
      guard let (left, right) = try variables.numbers(found, operand) else { return false }
      return left < right
    case .greaterThan(let operand):
      guard let (left, right) = try variables.numbers(found, operand) else { return false }
      return left > right
    }
  }

  fileprivate var text: String {
    switch self {
    case .equals(let operand): "equals \(operand.text)"
    case .notEquals(let operand): "not_equals \(operand.text)"
    case .matches(let pattern): "matches \(pattern.text)"
    case .exists(let wanted): wanted ? "exists" : "does not exist"
    case .lessThan(let operand): "less_than \(operand.text)"
    case .greaterThan(let operand): "greater_than \(operand.text)"
    }
  }
}

extension Template {
  /// The template as the user wrote it, for error messages.
  var text: String {
    switch self {
    case .constant(let value): value.text
    case .singlePlaceholder(let reference): "{{\(reference.text)}}"
    case .text(let pieces):
      pieces.map { piece in
        switch piece {
        case .literal(let text): text
        case .reference(let reference): "{{\(reference.text)}}"
        }
      }.joined()
    case .array: "a list"
    case .object: "an object"
    }
  }
}
