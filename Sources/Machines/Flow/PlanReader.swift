internal import JSON
internal import Pattern
internal import Substitution

/// Parses and validates a flow (a task that runs a scripted sequence of HTTP requests). It reads the steps in execution
/// order, and tracks which variables are defined at each step.
///
/// A block is the body of an `if`, `for_each` or `repeat`, and a round is one iteration of a loop. `workLeft` is a
/// budget that limits the computation spent on validation.
struct PlanReader {
  /// A value in the flow's arguments, with its JSON pointer.
  struct Field {
    let value: JSONValue
    let pointer: String
  }

  /// The kind of value that a variable holds.
  enum VariableKind {
    case value
    /// A response, with the parts that the request's `want` field selects. Nil means all parts.
    case response(Set<ResponseMember>?)

    var isResponse: Bool { if case .response = self { true } else { false } }
  }

  /// The variable scope of a concurrent `for_each` (one with `at_once`), whose rounds cannot change outer variables.
  struct RoundScope {
    /// The variables that were defined before the loop.
    let outerNames: [String: VariableKind]
    /// The variables that the loop's body defines.
    var locals: Set<String> = []
  }

  /// The validation rules of the `http` task type, which also apply to a flow's requests.
  let rules: RequestRules
  /// The JSON pointer of the step being read, or `/vars` or `/return`. Validation errors report it.
  var stepPointer = ""
  /// The variables that are defined at the current step.
  var names: [String: VariableKind] = [:]
  /// The variables whose values are known before the flow runs.
  var constants = Constants()
  /// The compiled regular expressions, keyed by their UTF-8 bytes, because strings that are canonically equivalent in
  /// Unicode may be different patterns.
  var patterns: [[UInt8]: Pattern] = [:]
  /// The remainder of the limit on the total compiled size of the flow's regular expressions.
  var patternSizeLeft = FlowLimits.maxPatternSize
  /// The lists that `collect` steps create. They exist as empty lists from the start, because a loop may run zero
  /// times.
  var lists: Set<String> = []
  /// How many more steps the flow may contain.
  var stepsLeft = FlowLimits.maxSteps
  /// The names of the flow's input variables, which its `vars` field declares.
  var parameters: [String] = []
  /// The scope of the concurrent `for_each` whose body is being read, for rejecting writes to outer variables. Nil
  /// outside such a loop.
  var concurrentScope: RoundScope?
  /// For a flow that another flow adds as a task, the number of enclosing blocks and flows.
  private var outerDepth = 0
  /// For each block that is being read, the `constants` to restore when the block ends. The innermost block is last.
  private var outerConstants: [Constants] = []
  /// The parts of each response that the flow refers to, by variable name.
  private(set) var neededMembers: [String: Set<ResponseMember>] = [:]

  init(rules: RequestRules) { self.rules = rules }

  // MARK: Fields

  /// Returns an object's members by name, and rejects unknown members. A null member counts as absent unless it is in
  /// `nullable`.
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

  /// Returns an object's members in order. Rejects duplicate names, because they are ambiguous.
  func members(of field: Field) throws(FlowRefusal) -> [(name: String, field: Field)] {
    guard let members = field.value.members else { throw refused(field, "must be an object") }
    var result: [(name: String, field: Field)] = []
    var names: Set<String> = []
    for (key, value) in members {
      let name = key.string
      let member = Field(value: value, pointer: "\(field.pointer)\(JSONPointer(tokens: [name]))")
      guard names.insert(name).inserted else { throw refused(member, "appears twice") }
      result.append((name, member))
    }
    return result
  }

  func elements(of field: Field) throws(FlowRefusal) -> [Field] {
    guard let elements = field.value.elements else { throw refused(field, "must be a list") }
    return elements.enumerated().map { Field(value: $1, pointer: "\(field.pointer)/\($0)") }
  }

  func string(_ field: Field) throws(FlowRefusal) -> String {
    guard let text = field.value.string else { throw refused(field, "must be a string") }
    return text
  }

  /// Returns the validation error for a field. `reason` continues a sentence that starts with the field's pointer.
  func refused(_ field: Field, _ reason: String) -> FlowRefusal {
    FlowRefusal(
      pointer: stepPointer, message: "\(field.pointer.isEmpty ? "a flow's arguments" : field.pointer) \(reason)")
  }

  // MARK: Names

  /// Validates the name of a variable that a step defines.
  func newName(_ name: String, at field: Field) throws(FlowRefusal) -> String {
    guard Reference.isName(name.utf8) else {
      throw refused(field, "gives the name '\(name)'; a name is a letter or _, then letters, digits, _ and -")
    }
    return name
  }

  /// Defines a variable. `value` is nil unless the value is known before the flow runs.
  mutating func define(_ name: String, as kind: VariableKind, value: JSONValue? = nil) throws(FlowRefusal) {
    guard concurrentScope?.outerNames[name] == nil else {
      throw FlowRefusal(
        pointer: stepPointer,
        message: "\(stepPointer) sets '\(name)', which concurrent rounds share; use a new name, or collect into a list")
    }
    concurrentScope?.locals.insert(name)
    try record(name, as: kind, value: value)
  }

  /// Defines a list that a `collect` step appends to. Unlike `define`, this allows concurrent rounds to share the
  /// variable.
  mutating func defineList(_ name: String) throws(FlowRefusal) {
    if names[name] == nil { lists.insert(name) }
    try record(name, as: .value, value: nil)
  }

  /// Registers a variable's kind and constant value, for both `define` and `defineList`.
  private mutating func record(_ name: String, as kind: VariableKind, value: JSONValue?) throws(FlowRefusal) {
    // A block may or may not run, so it must not change whether a variable is a response. Each use must know that,
    // because it determines which parts of the response are stored.
    if !outerConstants.isEmpty, let before = names[name], before.isResponse != kind.isResponse {
      throw FlowRefusal(
        pointer: stepPointer,
        message: "\(stepPointer) uses '\(name)' for both a response and a value; give one another name")
    }
    names[name] = kind
    // The enclosing scopes no longer know the variable's value, because this block may or may not run.
    for level in outerConstants.indices { outerConstants[level].forget(name) }
    do throws(FlowFailure) { try constants.define(name, value) } catch {
      throw FlowRefusal(pointer: stepPointer, message: "\(stepPointer) \(error.message)")
    }
  }

  /// Reads a block, which may run zero or many times. Constants from outside are not used to validate the block, and
  /// variables that the block sets are not constant afterward.
  mutating func inBlock<Value>(
    _ field: Field, _ read: (inout PlanReader) throws(FlowRefusal) -> Value
  ) throws(FlowRefusal) -> Value {
    try checkDepth(field)
    let outerStep = stepPointer
    outerConstants.append(constants)
    constants = Constants(variables: Variables(workLeft: constants.workLeft))
    defer {
      let workLeft = constants.workLeft
      constants = outerConstants.removeLast()
      stepPointer = outerStep
      constants.workLeft = workLeft
    }
    return try read(&self)
  }

  /// Reads a flow that this flow adds as a task. The added flow has its own variables, but counts toward this flow's
  /// limits.
  mutating func inAddedFlow(_ field: Field, _ read: (inout PlanReader) throws(FlowRefusal) -> Void) throws(FlowRefusal)
  {
    try checkDepth(field)
    var reader = PlanReader(rules: rules)
    reader.stepPointer = stepPointer
    reader.outerDepth = outerDepth + outerConstants.count + 1
    reader.stepsLeft = stepsLeft
    reader.patternSizeLeft = patternSizeLeft
    reader.constants.workLeft = constants.workLeft
    try read(&reader)
    stepsLeft = reader.stepsLeft
    patternSizeLeft = reader.patternSizeLeft
    constants.workLeft = reader.constants.workLeft
  }

  private func checkDepth(_ field: Field) throws(FlowRefusal) {
    guard outerDepth + outerConstants.count < FlowLimits.maxBlockDepth else {
      throw refused(field, "is nested deeper than \(FlowLimits.maxBlockDepth)")
    }
  }

  /// Whether the reference has a value among the constants of this block or of an enclosing one.
  private mutating func isConstant(_ reference: Reference) -> Bool {
    (outerConstants + [constants]).contains {
      var scope = $0
      scope.workLeft = constants.workLeft
      defer { constants.workLeft = scope.workLeft }
      return (try? scope.value(of: .singlePlaceholder(reference))) != nil
    }
  }

  /// Checks that the reference is defined at this step, and returns it in normalized form. Records which parts of a
  /// response the reference needs.
  mutating func resolved(_ reference: Reference, in field: Field) throws(FlowRefusal) -> Reference {
    if reference.name.hasPrefix("$") {
      guard BuiltInVariable(rawValue: reference.name) != nil, reference.tokens.isEmpty else {
        let known = BuiltInVariable.allCases.map(\.rawValue).joined(separator: " and ")
        throw refused(field, "asks for '\(reference.text)'; the built-in variables are \(known)")
      }
      return reference
    }
    guard let kind = names[reference.name] else {
      let known = names.keys.sorted().joined(separator: ", ")
      throw refused(
        field,
        "names '\(reference.name)', which is not defined here; \(known.isEmpty ? "nothing is" : "defined: \(known)")"
      )
    }
    guard case .response(let wanted) = kind else {
      // `row.image|url` may mean a member named `image|url`, not the function `url`. Prefer such a member if it exists.
      if let name = reference.asMemberName, isConstant(name) { return name }
      return reference
    }
    let reference = reference.normalizedForResponse
    guard let first = reference.tokens.first else {
      neededMembers[reference.name, default: []].formUnion(wanted ?? Set(ResponseMember.allCases))
      return reference
    }
    guard let member = ResponseMember(rawValue: first) else {
      // No member of a response has a `|` in its name, so the text after the `|` is an unknown function.
      if let word = first.split(separator: "|").last, first.contains("|") {
        throw refused(field, Template.errorMessage(.unknownFunction(String(word)), about: reference.text))
      }
      let members = ResponseMember.allCases.map(\.rawValue).joined(separator: ", ")
      throw refused(field, "asks for '\(reference.text)'; a response has \(members)")
    }
    if let wanted, !wanted.contains(member) {
      throw refused(field, "asks for '\(reference.text)', which the step's want leaves out")
    }
    neededMembers[reference.name, default: []].insert(member)
    return reference
  }
}

/// The variables whose values are known before the flow runs, which allow validating templates in advance.
struct Constants {
  private(set) var variables: Variables

  init(variables: Variables = Variables()) { self.variables = variables }

  /// A nil `value` means that the value is known only at run time.
  mutating func define(_ name: String, _ value: JSONValue?) throws(FlowFailure) {
    guard let value else { return variables.forget(name) }
    try variables.set(name, to: value)
  }

  var workLeft: Int {
    get { variables.workLeft }
    set { variables.workLeft = newValue }
  }

  mutating func forget(_ name: String) { variables.forget(name) }

  /// Whether all variables that the template refers to are known.
  func canRender(_ template: Template) -> Bool {
    var areAllKnown = true
    template.forEachReference { areAllKnown = areAllKnown && variables.isDefined($0.name) }
    return areAllKnown
  }

  /// - Returns: nil if the value is known only at run time.
  mutating func value(of template: Template, isURL: Bool = false) throws(FlowFailure) -> JSONValue? {
    canRender(template) ? try variables.render(template, isURL: isURL) : nil
  }

  /// Renders the template with `1` for every variable that is not known yet, so that the result's form can be
  /// validated.
  mutating func sample(of template: Template, isURL: Bool = false) throws(FlowFailure) -> JSONValue {
    variables.dummyValue = "1"
    defer { variables.dummyValue = nil }
    return try variables.render(template, isURL: isURL)
  }
}
