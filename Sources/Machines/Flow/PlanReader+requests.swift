internal import JSON
internal import Substitution

/// Parses and validates the request steps of a flow (a task that runs a scripted sequence of HTTP requests).
extension PlanReader {
  /// Parses a request step, or the request of a `poll` step. A request has an HTTP method as the key of its URL, an
  /// optional variable name for the response in `as`, `repeatable`, and the fields of the `http` task type.
  mutating func request(_ field: Field) throws(FlowRefusal) -> RequestStep {
    let verbs = RequestStep.Verb.allCases
    let known = verbs.map(\.rawValue) + ["as", "repeatable"] + rules.fields.filter { $0 != "url" && $0 != "method" }
    let fieldsByName = try fields(of: field, known: known)
    let presentVerbs = verbs.filter { fieldsByName[$0.rawValue] != nil }
    guard presentVerbs.count == 1, let verb = presentVerbs.first, let url = fieldsByName[verb.rawValue] else {
      throw refused(field, "needs one of \(verbs.map(\.rawValue).joined(separator: ", ")) with a URL")
    }
    var templates = [(name: "url", value: try template(url))]
    // Read the fields in document order, so that the first of several errors is reported.
    for (name, member) in try members(of: field) where rules.fields.contains(name) && fieldsByName[name] != nil {
      templates.append((name, try template(member)))
    }
    try check(templates, verb, at: field)
    let wanted = try fieldsByName["want"].map { want throws(FlowRefusal) in try self.wanted(want) }
    let name = try fieldsByName["as"].map { name throws(FlowRefusal) in try newName(try string(name), at: name) }
    if let name { try define(name, as: .response(wanted)) }
    let repeatable = fieldsByName["repeatable"]
    if let repeatable, repeatable.value.bool == nil { throw refused(repeatable, "must be true or false") }
    return RequestStep(
      verb: verb, name: name, fields: templates, wanted: wanted, pointer: field.pointer,
      declaredRepeatable: repeatable?.value.bool)
  }

  /// Parses `want`, the list of the response's parts that the flow may refer to.
  private func wanted(_ field: Field) throws(FlowRefusal) -> Set<ResponseMember> {
    // These parts are available without being listed.
    var wanted: Set<ResponseMember> = [.url, .httpVersion, .path, .sha256]
    for element in try elements(of: field) {
      let name = try string(element)
      guard let member = ResponseMember.allCases.first(where: { $0.want == name }) else {
        let known = ResponseMember.allCases.compactMap(\.want).joined(separator: ", ")
        throw refused(element, "must be one of \(known)")
      }
      wanted.insert(member)
    }
    return wanted
  }

  /// Validates the fields by the rules of the `http` task type, as far as their values are known before the flow runs.
  private mutating func check(
    _ templates: [(name: String, value: Template)], _ verb: RequestStep.Verb, at field: Field
  ) throws(FlowRefusal) {
    let arguments: JSONValue
    do throws(FlowFailure) {
      arguments = try .object { object throws(FlowFailure) in
        object.member("method", verb.rawValue.uppercased())
        for (name, template) in templates {
          guard let value = try sample(of: template, for: name) else { continue }
          object.member(name, value)
        }
      }
    } catch { throw refused(field, "cannot be rendered: \(error.message)") }
    guard let (pointer, message) = rules.validate(arguments) else { return }
    throw FlowRefusal(
      pointer: stepPointer,
      message: FlowRequest.relocatedMessage(message, pointer, stepPointer: field.pointer, verb: verb.rawValue))
  }

  /// Returns a value to validate the field with. A placeholder whose value is not known yet is filled with a dummy,
  /// usually `1`. Returns nil, which omits the field, if the value's type is not known yet.
  private mutating func sample(of template: Template, for name: String) throws(FlowFailure) -> JSONValue? {
    if constants.canRender(template) { return try constants.value(of: template, isURL: name == "url") }
    switch (name, template) {
    case ("url", .singlePlaceholder): return .string("http://1/")
    case ("url", .text(let pieces)):
      // If the scheme or host is unknown, no part of the URL can be checked.
      if case .reference(let reference)? = pieces.first, !constants.variables.isDefined(reference.name) {
        return .string("http://1/")
      }
    case ("body", .singlePlaceholder): return .string("1")
    case ("json", .singlePlaceholder): return .int(1)
    case ("form", .singlePlaceholder), ("headers", .singlePlaceholder): return .object { _ in }
    case (_, .singlePlaceholder): return nil
    default: break
    }
    return try constants.sample(of: template, isURL: name == "url")
  }
}

extension FlowRequest {
  /// Rewrites an error message about the fields of `http` so that it points into the flow's arguments. For example,
  /// `/form/token` becomes `/steps/3/form/token`, and `/url` becomes `/steps/3/get`.
  package static func relocatedMessage(_ message: String, _ pointer: String, stepPointer: String, verb: String)
    -> String
  {
    let flowPointer = stepPointer + (pointer.hasPrefix("/url") ? "/\(verb)\(pointer.dropFirst(4))" : pointer)
    if !pointer.isEmpty, message.hasPrefix(pointer) { return flowPointer + message.dropFirst(pointer.count) }
    return "\(flowPointer): \(message)"
  }
}
