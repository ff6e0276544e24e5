internal import Clockwork
internal import JSON
internal import Substitution

/// Parses the templates (JSON values with `{{name}}` placeholders) and wait times of a flow (a task that runs a
/// scripted sequence of HTTP requests).
extension PlanReader {
  mutating func template(_ field: Field, depth: Int = 0) throws(FlowRefusal) -> Template {
    guard depth <= FlowLimits.maxNesting else { throw refused(field, "is nested deeper than \(FlowLimits.maxNesting)") }
    switch field.value.kind {
    case .null, .bool, .number: return .constant(field.value)
    case .string: return try text(field)
    case .array:
      var elements: [Template] = []
      for element in try self.elements(of: field) { elements.append(try template(element, depth: depth + 1)) }
      return elements.allSatisfy(\.isConstant) ? constant(.array(elements)) : .array(elements)
    case .object:
      var members: [(name: String, value: Template)] = []
      for (name, member) in try self.members(of: field) {
        members.append((name, try template(member, depth: depth + 1)))
      }
      return members.allSatisfy(\.value.isConstant) ? constant(.object(members)) : .object(members)
    }
  }

  private mutating func text(_ field: Field) throws(FlowRefusal) -> Template {
    let pieces = try pieces(field)
    switch (pieces.count, pieces[0]) {
    case (1, .literal(let text)): return .constant(.string(text))
    case (1, .reference(let reference)): return .singlePlaceholder(reference)
    default: return .text(pieces)
    }
  }

  /// Splits a string into literal text and placeholders, and checks that the placeholders refer to defined variables.
  mutating func pieces(_ field: Field) throws(FlowRefusal) -> [Template.Piece] {
    let text = try string(field)
    var pieces = try Template.pieces(of: text, extended: true) { refused(field, $0) }
    for index in pieces.indices {
      guard case .reference(let reference) = pieces[index] else { continue }
      pieces[index] = .reference(try resolved(reference, in: field))
    }
    return pieces
  }

  /// Renders a template without placeholders in advance, which also unescapes its braces.
  private func constant(_ template: Template) -> Template {
    var variables = Variables()
    guard let value = try? variables.render(template) else { return template }
    return .constant(value)
  }

  /// Returns the template's value, or nil if the value is known only at run time. Throws if the template can never be
  /// rendered.
  mutating func constantValue(_ template: Template, in field: Field) throws(FlowRefusal) -> JSONValue? {
    do throws(FlowFailure) { return try constants.value(of: template) } catch {
      throw refused(field, "cannot be rendered: \(error.message)")
    }
  }

  /// Parses a duration in seconds. It must be a valid constant, or a single placeholder that is checked at run time.
  mutating func waitTime(
    _ field: Field, name: String, from minimum: Duration = .zero
  ) throws(FlowRefusal) -> WaitTime {
    let template = try template(field)
    let time = WaitTime(template: template, range: minimum...FlowLimits.maxWait, field: name)
    switch (template, try constantValue(template, in: field)) {
    case (_, let value?):
      guard time.duration(value) != nil else { throw refused(field, time.errorMessage) }
    case (.singlePlaceholder, nil): break
    default: throw refused(field, time.errorMessage)
    }
    return time
  }
}

extension WaitTime {
  /// Returns nil if the value is not a number of seconds within `range`.
  func duration(_ value: JSONValue) -> Duration? {
    guard let seconds = ResolvedValue.value(value).number, seconds >= 0, seconds <= range.upperBound.inSeconds else {
      return nil
    }
    let duration = Duration(secondsClamped: seconds)
    return range.contains(duration) ? duration : nil
  }

  /// The error message for an invalid value.
  var errorMessage: String {
    "must be a number of seconds from \(range.lowerBound.secondsText) to \(range.upperBound.secondsText)"
  }
}

extension Duration {
  /// The number of seconds formatted as JSON, such as `0.2` or `600`.
  var secondsText: String { JSONValue.double(inSeconds).text }
}
