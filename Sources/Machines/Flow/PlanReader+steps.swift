internal import Clockwork
internal import HTML
internal import JSON
internal import Pattern
internal import Substitution

/// Parses the variables and steps of a flow (a task that runs a scripted sequence of HTTP requests). A step's verb is
/// the JSON key that determines its kind, such as `get` or `extract`.
extension PlanReader {
  static let verbs =
    RequestStep.Verb.allCases.map(\.rawValue) + ["extract", "poll", "sleep_s", "wait_until", "assert", "set"]
    + ["if", "for_each", "repeat", "links", "collect", "add", "again"]

  /// Parses `vars` in order. Each variable may refer to earlier ones.
  ///
  /// - Returns: a step that sets the variables whose values are known only at run time, or nil if there are none.
  mutating func readVariables(_ field: Field) throws(FlowRefusal) -> Step? {
    stepPointer = field.pointer
    let assignments = try assignments(field)
    parameters = assignments.map(\.name)
    let runtimeAssignments = assignments.filter { !constants.variables.isDefined($0.name) }
    return runtimeAssignments.isEmpty
      ? nil : Step(pointer: field.pointer, verb: "set", action: .set(runtimeAssignments))
  }

  /// Parses a list of steps and appends them to `steps`. Jump targets are indexes into `steps`.
  mutating func readSteps(_ field: Field, into steps: inout [Step]) throws(FlowRefusal) {
    stepPointer = field.pointer
    let elements = try elements(of: field)
    guard !elements.isEmpty, elements.count <= stepsLeft else {
      throw refused(field, "must contain 1 to \(stepsLeft) steps")
    }
    stepsLeft -= elements.count
    for element in elements {
      stepPointer = element.pointer
      switch try verb(of: element) {
      case "if": try readIf(element, into: &steps)
      case "for_each": try readForEach(element, into: &steps)
      case "repeat": try readRepeat(element, into: &steps)
      case let verb: steps.append(try readStep(element, verb))
      }
    }
  }

  private func verb(of field: Field) throws(FlowRefusal) -> String {
    let verbs = try members(of: field).map(\.name).filter { Self.verbs.contains($0) }
    guard let verb = verbs.first else {
      throw refused(field, "has no known verb; the verbs are \(Self.verbs.joined(separator: ", "))")
    }
    guard verbs.count == 1 else {
      throw refused(field, "has the verbs \(verbs.joined(separator: " and ")): use one per step")
    }
    return verb
  }

  /// Parses a step that contains no nested steps.
  private mutating func readStep(_ field: Field, _ verb: String) throws(FlowRefusal) -> Step {
    let action: Step.Action =
      switch verb {
      case "extract": .extract(try extractions(try soleField("extract", of: field)))
      case "set": .set(try assignments(try soleField("set", of: field)))
      case "sleep_s": .sleep(try waitTime(try soleField("sleep_s", of: field), name: "sleep_s"))
      case "wait_until": try waitUntil(try soleField("wait_until", of: field))
      case "assert": try assertion(field)
      case "poll": try poll(field)
      case "links": try links(field)
      case "collect": try collectStep(try soleField("collect", of: field))
      case "add": try addition(field)
      case "again": try again(field)
      default: .request(try request(field))
      }
    return Step(pointer: field.pointer, verb: verb, action: action)
  }

  /// Returns the field `name` of a step that may have no other field.
  private func soleField(_ name: String, of field: Field) throws(FlowRefusal) -> Field {
    guard let value = try fields(of: field, known: [name])[name] else {
      throw refused(field, "needs a value for \(name)")
    }
    return value
  }

  private mutating func waitUntil(_ field: Field) throws(FlowRefusal) -> Step.Action {
    // The iterations of a `for_each` with `at_once` run concurrently, and `concurrentScope` is set inside its body.
    guard concurrentScope == nil else {
      throw refused(field, "cannot be in a for_each with at_once; put it before the loop")
    }
    let template = try template(field)
    if let value = try constantValue(template, in: field), value.string.flatMap(Timestamp.init(rfc3339:)) == nil {
      throw refused(field, FlowMachine.timeRequirement)
    }
    return .waitUntil(template)
  }

  private mutating func assertion(_ field: Field) throws(FlowRefusal) -> Step.Action {
    let fields = try fields(of: field, known: ["assert", "message"])
    guard let checked = fields["assert"] else { throw refused(field, "needs a condition for assert") }
    let condition = try condition(checked)
    let message: [Template.Piece]? = if let text = fields["message"] { try pieces(text) } else { nil }
    return .assert(condition, message: message)
  }

  /// Parses a `poll` step, which repeats a request until a condition holds.
  private mutating func poll(_ field: Field) throws(FlowRefusal) -> Step.Action {
    let fields = try fields(of: field, known: ["poll", "until", "every_s", "for_s"])
    guard let requestField = fields["poll"] else { throw refused(field, "needs a request for poll") }
    guard let until = fields["until"] else { throw refused(field, "needs a condition for until") }
    let request = try request(requestField)
    let condition = try condition(until)
    let every: WaitTime =
      if let field = fields["every_s"] {
        try waitTime(field, name: "every_s", from: FlowLimits.minPollInterval)
      } else {
        WaitTime(
          template: .constant(.double(FlowLimits.defaultPollInterval.inSeconds)),
          range: FlowLimits.minPollInterval...FlowLimits.maxWait, field: "every_s")
      }
    let within: WaitTime? = if let field = fields["for_s"] { try waitTime(field, name: "for_s") } else { nil }
    return .poll(request, until: condition, every: every, within: within)
  }

  /// Parses a `links` step, which lists the links in the HTML of an earlier response.
  private mutating func links(_ field: Field) throws(FlowRefusal) -> Step.Action {
    let fields = try fields(of: field, known: ["links", "within", "as"])
    guard let page = fields["links"], case let response = try string(page), case .response? = names[response],
      let body = try? Reference("\(response).body"), let url = try? Reference("\(response).url")
    else { throw refused(field, "needs the name of a response for links: the as of an earlier request") }
    guard let target = fields["as"] else { throw refused(field, "needs as: a name for the list of links") }
    let within = try fields["within"].map { text throws(FlowRefusal) in try pieces(text) }
    let step = LinksStep(
      name: try newName(try string(target), at: target), body: try resolved(body, in: page),
      url: try resolved(url, in: page), within: within)
    try define(step.name, as: .value)
    return .links(step)
  }

  // MARK: Variables

  /// Parses a `collect` step, which appends a value to each of the named lists.
  private mutating func collectStep(_ field: Field) throws(FlowRefusal) -> Step.Action {
    var additions: [(name: String, value: Template)] = []
    for (name, member) in try members(of: field) {
      additions.append((try newName(name, at: member), try template(member)))
      try defineList(name)
    }
    return .collect(additions)
  }

  /// Parses the name-value pairs of `vars` or a `set` step, and defines the variables.
  private mutating func assignments(_ field: Field) throws(FlowRefusal) -> [(name: String, value: Template)] {
    var assignments: [(name: String, value: Template)] = []
    for (name, member) in try members(of: field) {
      let name = try newName(name, at: member)
      let value = try template(member)
      assignments.append((name, value))
      try define(name, as: .value, value: try constantValue(value, in: member))
    }
    return assignments
  }

  /// Parses an `extract` step, which defines variables from parts of earlier responses or values.
  private mutating func extractions(_ field: Field) throws(FlowRefusal) -> [Extraction] {
    var extractions: [Extraction] = []
    for (name, member) in try members(of: field) {
      let name = try newName(name, at: member)
      let fields = try fields(of: member, known: ["from", "regex", "pointer", "css", "all"])
      guard fields["regex"] != nil || fields["pointer"] != nil || fields["css"] != nil else {
        throw refused(member, "needs a regex, a pointer or a css selector")
      }
      let reference = try source(fields, of: member)
      let search = try search(fields, in: reference)
      if let all = fields["all"], all.value.bool == nil || search == nil {
        throw refused(all, "must be true or false, and needs a regex or css")
      }
      extractions.append(
        Extraction(name: name, reference: reference, search: search, takesAll: fields["all"]?.value.bool == true))
      try define(name, as: .value)
    }
    return extractions
  }

  /// Parses an extraction's `regex` or `css` field. Returns nil if it has neither.
  private mutating func search(_ fields: [String: Field], in source: Reference) throws(FlowRefusal) -> Extraction
    .Search?
  {
    guard let css = fields["css"] else {
      return try fields["regex"].map { regex throws(FlowRefusal) in .regex(try pattern(regex)) }
    }
    guard fields["regex"] == nil else { throw refused(css, "cannot be combined with regex; use two extractions") }
    let text = try string(css)
    let selector: Selector
    do throws(SelectorError) { selector = try rules.selector(text) } catch {
      throw refused(css, "is not a valid selector: \(error.message)")
    }
    // A selector with `::url()` needs the response's URL to resolve relative links.
    guard selector.hasURLs else { return .css(selector, text: text, page: nil) }
    guard case .response? = names[source.name], let url = try? Reference("\(source.name).url") else {
      throw refused(css, "has ::url(), so from must name a response, as in page.body; elsewhere use ::attr()")
    }
    return .css(selector, text: text, page: try resolved(url, in: css))
  }
}
