internal import JSON
internal import Pattern
internal import Substitution

/// Reads a flow in the order in which it will run, and knows at every place which names are defined there.
struct PlanReader {
  /// A value in the arguments and its pointer from their root.
  struct Field {
    let value: JSONValue
    let place: String
  }

  /// What a name stands for.
  enum Meaning {
    case value
    /// With the parts that its step's `want` named; nil: all.
    case response(Set<ResponseMember>?)

    var isResponse: Bool { if case .response = self { true } else { false } }
  }

  /// The names in a `for_each` with `at_once`, whose rounds cannot change the flow's variables.
  struct RoundScope {
    let outerNames: [String: Meaning]
    var locals: Set<String> = []
  }

  let rules: RequestRules
  /// The step, or `/vars` or `/return`, that is being read: what a refusal points at.
  var step = ""
  var names: [String: Meaning] = [:]
  /// The variables whose values are known already.
  var constants = Constants()
  /// By their text's UTF-8: Strings that are equal as Unicode sees it may be two patterns.
  var patterns: [[UInt8]: Pattern] = [:]
  var patternSizeLeft = FlowLimits.patternSize
  /// Lists that `collect` begins. They are empty from the start, for a loop may have no round.
  var lists: Set<String> = []
  var stepsLeft = FlowLimits.steps
  /// The names in `vars`.
  var parameters: [String] = []
  var round: RoundScope?
  /// The blocks and flows around an added flow.
  private var outerDepth = 0
  /// What is known outside each open block, the innermost last.
  private var outerConstants: [Constants] = []
  private(set) var needs: [String: Set<ResponseMember>] = [:]

  init(rules: RequestRules) { self.rules = rules }

  // MARK: Fields

  /// The members of an object by name; null counts as absent where a field has no meaning for it.
  func fields(
    of field: Field, known: [String], nullable: Set<String> = ["json", "return"]
  ) throws(FlowRefusal) -> [String: Field] {
    var fields: [String: Field] = [:]
    for (name, member) in try members(of: field) {
      guard known.contains(name) else {
        throw refused(member, "is not known here; known: \(known.joined(separator: ", "))")
      }
      if !member.value.isNull || nullable.contains(name) { fields[name] = member }
    }
    return fields
  }

  /// In order. A name that comes twice is refused: which one was meant?
  func members(of field: Field) throws(FlowRefusal) -> [(name: String, field: Field)] {
    guard let members = field.value.members else { throw refused(field, "must be an object") }
    var found: [(name: String, field: Field)] = []
    var names: Set<String> = []
    for (key, value) in members {
      let name = key.string
      let member = Field(value: value, place: "\(field.place)\(JSONPointer(tokens: [name]))")
      guard names.insert(name).inserted else { throw refused(member, "appears twice") }
      found.append((name, member))
    }
    return found
  }

  func elements(of field: Field) throws(FlowRefusal) -> [Field] {
    guard let elements = field.value.elements else { throw refused(field, "must be a list") }
    return elements.enumerated().map { Field(value: $1, place: "\(field.place)/\($0)") }
  }

  func string(_ field: Field) throws(FlowRefusal) -> String {
    guard let text = field.value.string else { throw refused(field, "must be a string") }
    return text
  }

  func refused(_ field: Field, _ why: String) -> FlowRefusal {
    FlowRefusal(pointer: step, message: "\(field.place.isEmpty ? "a flow's arguments" : field.place) \(why)")
  }

  // MARK: Names

  /// A name that a step gives to what it brings.
  func newName(_ name: String, at field: Field) throws(FlowRefusal) -> String {
    guard Reference.isName(name.utf8) else {
      throw refused(field, "gives the name '\(name)'; a name is a letter or _, then letters, digits, _ and -")
    }
    return name
  }

  mutating func define(_ name: String, as meaning: Meaning, value: JSONValue? = nil) throws(FlowRefusal) {
    guard round?.outerNames[name] == nil else {
      throw FlowRefusal(
        pointer: step,
        message: "\(step) sets '\(name)', which concurrent rounds share; use a new name, or collect into a list")
    }
    round?.locals.insert(name)
    try record(name, as: meaning, value: value)
  }

  mutating func defineList(_ name: String) throws(FlowRefusal) {
    if names[name] == nil { lists.insert(name) }
    try record(name, as: .value, value: nil)
  }

  private mutating func record(_ name: String, as meaning: Meaning, value: JSONValue?) throws(FlowRefusal) {
    // Which parts of a response are kept depends on knowing, at each use, that the name is one.
    if !outerConstants.isEmpty, let before = names[name], before.isResponse != meaning.isResponse {
      throw FlowRefusal(
        pointer: step, message: "\(step) uses '\(name)' for both a response and a value; give one another name")
    }
    names[name] = meaning
    for level in outerConstants.indices { outerConstants[level].forget(name) }
    do throws(FlowFailure) { try constants.define(name, value) } catch {
      throw FlowRefusal(pointer: step, message: "\(step) \(error.message)")
    }
  }

  /// Reads what may run never or many times. Values from outside check nothing in it, and it leaves none known.
  mutating func inBlock<Value>(
    _ field: Field, _ read: (inout PlanReader) throws(FlowRefusal) -> Value
  ) throws(FlowRefusal) -> Value {
    try checkDepth(field)
    let outerStep = step
    outerConstants.append(constants)
    constants = Constants(variables: Variables(workLeft: constants.workLeft))
    defer {
      let workLeft = constants.workLeft
      (constants, step) = (outerConstants.removeLast(), outerStep)
      constants.workLeft = workLeft
    }
    return try read(&self)
  }

  /// Reads a flow that this one adds. It has its own names, and counts toward this one's limits.
  mutating func inAddedFlow(_ field: Field, _ read: (inout PlanReader) throws(FlowRefusal) -> Void) throws(FlowRefusal)
  {
    try checkDepth(field)
    var reader = PlanReader(rules: rules)
    (reader.step, reader.outerDepth) = (step, outerDepth + outerConstants.count + 1)
    (reader.stepsLeft, reader.patternSizeLeft, reader.constants.workLeft) = (
      stepsLeft, patternSizeLeft, constants.workLeft
    )
    try read(&reader)
    (stepsLeft, patternSizeLeft, constants.workLeft) = (
      reader.stepsLeft, reader.patternSizeLeft, reader.constants.workLeft
    )
  }

  private func checkDepth(_ field: Field) throws(FlowRefusal) {
    guard outerDepth + outerConstants.count < FlowLimits.blockNesting else {
      throw refused(field, "is nested deeper than \(FlowLimits.blockNesting)")
    }
  }

  private mutating func isConstant(_ reference: Reference) -> Bool {
    (outerConstants + [constants]).contains {
      var known = $0
      known.workLeft = constants.workLeft
      defer { constants.workLeft = known.workLeft }
      return (try? known.value(of: .singlePlaceholder(reference))) != nil
    }
  }

  /// The reference, if it leads to something that is defined here.
  mutating func resolved(_ reference: Reference, in field: Field) throws(FlowRefusal) -> Reference {
    if reference.name.hasPrefix("$") {
      guard DrawnValue(rawValue: reference.name) != nil, reference.tokens.isEmpty else {
        let known = DrawnValue.allCases.map(\.rawValue).joined(separator: " and ")
        throw refused(field, "asks for '\(reference.text)'; the built-in variables are \(known)")
      }
      return reference
    }
    guard let meaning = names[reference.name] else {
      let known = names.keys.sorted().joined(separator: ", ")
      throw refused(
        field,
        "names '\(reference.name)', which is not defined here; \(known.isEmpty ? "nothing is" : "defined: \(known)")"
      )
    }
    guard case .response(let wanted) = meaning else {
      if let name = reference.asMemberName, isConstant(name) { return name }
      return reference
    }
    let reference = reference.ofAnswer
    guard let first = reference.tokens.first else {
      needs[reference.name, default: []].formUnion(wanted ?? Set(ResponseMember.allCases))
      return reference
    }
    guard let member = ResponseMember(rawValue: first) else {
      // No part of an answer has a | in its name: what stands behind it was meant as a function.
      if let word = first.split(separator: "|").last, first.contains("|") {
        throw refused(field, Template.errorMessage(.unknownFunction(String(word)), about: reference.text))
      }
      let members = ResponseMember.allCases.map(\.rawValue).joined(separator: ", ")
      throw refused(field, "asks for '\(reference.text)'; a response has \(members)")
    }
    if let wanted, !wanted.contains(member) {
      throw refused(field, "asks for '\(reference.text)', which the step's want leaves out")
    }
    needs[reference.name, default: []].insert(member)
    return reference
  }
}

/// The variables whose values are known before the flow runs, to check with them what can be checked.
struct Constants {
  private(set) var variables: Variables

  init(variables: Variables = Variables()) { self.variables = variables }

  /// nil: it will be known when the flow runs.
  mutating func define(_ name: String, _ value: JSONValue?) throws(FlowFailure) {
    guard let value else { return variables.forget(name) }
    try variables.set(name, to: value)
  }

  var workLeft: Int {
    get { variables.workLeft }
    set { variables.workLeft = newValue }
  }

  mutating func forget(_ name: String) { variables.forget(name) }

  func know(_ template: Template) -> Bool {
    var all = true
    template.forEachReference { all = all && variables.knows($0.name) }
    return all
  }

  /// - Returns: nil when it is not known yet.
  mutating func value(of template: Template, isURL: Bool = false) throws(FlowFailure) -> JSONValue? {
    know(template) ? try variables.render(template, isURL: isURL) : nil
  }

  /// The value with `1` for everything that is not known yet.
  mutating func sample(of template: Template, isURL: Bool = false) throws(FlowFailure) -> JSONValue {
    variables.sample = "1"
    defer { variables.sample = nil }
    return try variables.render(template, isURL: isURL)
  }
}
