internal import JSON
internal import Substitution

/// Renders the templates (JSON values with `{{name}}` placeholders) of a flow (a task that runs a scripted sequence of
/// HTTP requests). `spend` charges the work budget, which limits how much the flow computes without yielding.
extension Variables {
  /// Returns the template with all placeholders filled in.
  ///
  /// - Parameter isURL: whether the template is a URL, whose values `URLSlot` encodes and validates.
  /// - Throws: `assertion` if a value is missing, and `tooLarge` if a size limit or the work budget is exceeded.
  mutating func render(_ template: Template, isURL: Bool = false) throws(FlowFailure) -> JSONValue {
    if case .constant(let value) = template { return value }
    var writer = JSONWriter()
    try write(template, into: &writer, isURL: isURL)
    return JSONValue(trusted: writer.bytes[...])
  }

  /// Writes the rendered template. `hasSideEffects` is whether a URL belongs to a request with an unsafe method, such
  /// as POST.
  mutating func write(
    _ template: Template, into writer: inout JSONWriter, isURL: Bool = false, hasSideEffects: Bool = false
  ) throws(FlowFailure) {
    let before = writer.bytes.count
    switch template {
    case .constant(let value): writer.value(value)
    case .singlePlaceholder(let reference): writer.value(try json(of: try value(of: reference)))
    case .text(let pieces): writer.string(try text(pieces, isURL: isURL, hasSideEffects: hasSideEffects))
    case .array(let elements):
      try writer.array { array throws(FlowFailure) in
        for element in elements { try write(element, into: &array) }
      }
    case .object(let members):
      try writer.object { object throws(FlowFailure) in
        for (name, value) in members {
          object.key(name)
          try write(value, into: &object)
        }
      }
    }
    // The elements of arrays and objects were already charged by the recursive calls.
    switch template {
    case .array, .object: break
    default: try spend(writer.bytes.count - before)
    }
    try checkRenderedSize(writer.bytes.count)
  }

  /// Renders a text template. A string value is inserted as its text, and any other value as JSON.
  mutating func text(
    _ pieces: [Template.Piece], isURL: Bool = false, hasSideEffects: Bool = false
  ) throws(FlowFailure) -> String {
    var text: [UInt8] = []
    for (index, piece) in pieces.enumerated() {
      switch piece {
      case .literal(let literal): text += literal.utf8
      case .reference(let reference):
        let found = try self.value(of: reference)
        var value = try self.text(of: found)
        if isURL {
          try spend(1 + text.count / 16)
          let isNull = if case .value(let json) = found { json.isNull } else { false }
          do throws(URLSlot.AmbiguousValueError) {
            value = try URLSlot.fill(
              index, of: pieces, after: text, with: value, isNull: isNull, name: reference.text,
              hasSideEffects: hasSideEffects, isFromServer: provenance(of: reference.name).isOrigin(of: text))
          } catch { throw FlowFailure(.assertion, error.message(about: reference.text)) }
        }
        text += value
      }
      try checkRenderedSize(text.count)
    }
    return String(decoding: text, as: UTF8.self)
  }

  private mutating func value(of reference: Reference) throws(FlowFailure) -> ResolvedValue {
    guard let found = try find(reference) else {
      throw FlowFailure(.assertion, "{{\(reference.text)}} is missing: \(absenceReason(of: reference))")
    }
    // While a request is rendered (`isSending`), reject a binary body, which would be corrupted as a JSON string.
    if isSending, case .text(let bytes) = found, (try? UTF8Span(validating: bytes.span)) == nil {
      let hint = #"send its bytes with "body_base64":"{{\#(reference.text)|base64}}""#
      throw FlowFailure(.assertion, "{{\(reference.text)}} is not valid text; \(hint)")
    }
    return found
  }

  func checkRenderedSize(_ size: Int) throws(FlowFailure) {
    guard size <= FlowLimits.maxVariableBytes else {
      throw FlowFailure(.tooLarge, "the rendered value exceeds \(FlowLimits.maxVariableBytes) bytes")
    }
  }
}
