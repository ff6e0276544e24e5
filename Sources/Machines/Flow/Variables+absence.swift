internal import JSON
internal import Substitution

/// Describes values, and the reason why a value is missing, for the error messages of a flow (a task that runs a
/// scripted sequence of HTTP requests).
extension Variables {
  private static let maxNamesShown = 12
  private static let maxNameLength = 40

  /// Describes the referenced value. A string is described only by its length, because it may be a secret. For a
  /// missing value, describes what exists instead.
  mutating func summary(of reference: Reference) -> String {
    do throws(FlowFailure) {
      switch try find(reference) {
      case nil: return "missing: \(absenceReason(of: reference))"
      case .text(let bytes): return "a string of \(bytes.count) bytes"
      case .value(let value):
        switch value.kind {
        case .null, .bool, .number: return value.text
        case .string: return "a string of \(value.string?.utf8.count ?? 0) bytes"
        case .array, .object: return "an \(value.kind.rawValue)"
        }
      }
    } catch { return "unknown: \(error.message)" }
  }

  /// Describes a text in which a search found no match.
  func describeSearchedText(of reference: Reference, _ text: [UInt8]) -> String {
    responseSummary(ofBody: reference)?.text(of: text, includesSize: true) ?? "a string of \(text.count) bytes"
  }

  /// Nil unless the reference is to the body of a response.
  func responseSummary(ofBody reference: Reference) -> ResponseSummary? {
    guard case .response(let response)? = variables[reference.name], reference.tokens == [ResponseMember.body.rawValue]
    else { return nil }
    return response.summary
  }

  /// Explains why a reference has no value, by listing the members that exist or by describing a body that is not JSON.
  mutating func absenceReason(of reference: Reference) -> String {
    switch variables[reference.name] {
    case nil: return "\(reference.name) has no value"
    case .value(let value): return describePath(in: value, called: reference.name, reference.tokens[...])
    case .response(let response):
      let member = reference.tokens.first ?? ""
      guard let value = member == ResponseMember.json.rawValue ? response.json : response.members[member] else {
        return response.notJSONMessage ?? "\(reference.name) has no \(member)"
      }
      return describePath(in: value, called: "\(reference.name).\(member)", reference.tokens.dropFirst())
    }
  }

  /// Follows the path in `tokens` as far as it exists, and describes the value there.
  private mutating func describePath(in value: JSONValue, called name: String, _ tokens: ArraySlice<String>) -> String {
    var value = value
    var path = name
    for token in tokens {
      let pointer = JSONPointer(tokens: [token])
      // The lookup is charged to the flow's work budget. If that is exhausted, describe the value reached so far.
      guard (try? spend(value.bytes.count / 16)) != nil, let next = value.at(pointer) else {
        // A `|` in a missing member's name suggests a misspelled function, as in `{{name|trim}}`.
        let hint = token.contains("|") ? "; functions are \(FlowPlan.functions.joined(separator: ", "))" : ""
        return Self.describeContents(of: value, called: path) + hint
      }
      value = next
      path = path + pointer.description
    }
    return Self.describeContents(of: value, called: path)
  }

  private static func describeContents(of value: JSONValue, called path: String) -> String {
    switch value.kind {
    case .object:
      var names: [String] = []
      var count = 0
      value.forEachMember { key, _ in
        count += 1
        if count <= maxNamesShown { names.append(shortened(key.string)) }
      }
      guard count > 0 else { return "\(path) is an empty object" }
      let more = count > names.count ? " and \(count - names.count) more" : ""
      return "\(path) has \(names.joined(separator: ", "))\(more)"
    case .array: return "\(path) is a list of \(value.elements?.count ?? 0), counted from 0"
    case .string: return "\(path) is a string"
    case .null, .bool, .number: return "\(path) is \(value.text)"
    }
  }

  private static func shortened(_ name: String) -> String {
    name.count > maxNameLength ? "\(name.prefix(maxNameLength))…" : name
  }
}
