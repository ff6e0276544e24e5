internal import Clockwork
internal import JSON
internal import Pattern
internal import Substitution

/// The value that a variable reference resolves to.
enum ResolvedValue: Sendable {
  case value(JSONValue)
  /// A response body, as raw bytes that are not JSON-encoded.
  case text([UInt8])

  /// The value as JSON. Invalid UTF-8 in a body is replaced with U+FFFD.
  var json: JSONValue {
    switch self {
    case .value(let value): value
    case .text(let bytes): .string(String(decoding: bytes, as: UTF8.self))
    }
  }

  /// The bytes that a regular expression searches: the text of a string, or the JSON of any other value.
  var searchable: [UInt8] {
    switch self {
    case .value(let value): value.string.map { Array($0.utf8) } ?? Array(value.bytes)
    case .text(let bytes): bytes
    }
  }

  /// The approximate size in bytes.
  var size: Int {
    switch self {
    case .value(let value): value.bytes.count
    case .text(let bytes): bytes.count
    }
  }

  /// The numeric value of a JSON number, or of a string that contains only a number.
  var number: Double? {
    guard case .value(let value) = self else { return nil }
    if let text = value.string { return (try? JSONValue.parse(text))?.double }
    return value.double
  }
}

/// The variables of a flow (a task that runs a scripted sequence of HTTP requests), and the flow's work budget, which
/// limits how much the flow computes without yielding its event loop.
struct Variables: Sendable {
  enum Variable: Sendable {
    case value(JSONValue)
    case response(StoredResponse)

    var size: Int {
      switch self {
      case .value(let value): value.bytes.count
      case .response(let response): response.size
      }
    }
  }

  private(set) var variables: [String: Variable] = [:]
  /// For each variable that was derived from a response, the origin (scheme, host and port) of the server that sent it.
  /// When a value is inserted into a URL of that same origin, its slashes are accepted as path separators.
  private var provenances: [String: Provenance] = [:]
  /// The total size of all variables in bytes.
  private var size = 0
  /// The remaining work budget. Every operation that scans or copies bytes is charged to it.
  var workLeft: Int
  /// If set, unknown variables resolve to this text. Used to validate a flow before it runs.
  var dummyValue: String?
  /// True while a request is being rendered. A body that is not valid UTF-8 can then be inserted only through a
  /// function such as `base64`.
  var isSending = false
  /// The random generator and the wall-clock time for the built-in variables `$uuid` and `$now`.
  var generator = SplitMix64(seed: 0)
  var date = Timestamp(milliseconds: 0)

  init(workLeft: Int = FlowLimits.workBudget) { self.workLeft = workLeft }

  func isDefined(_ name: String) -> Bool { variables[name] != nil }

  /// Returns the origin of the server that the variable's value came from, or `other` if it has no single such origin.
  func provenance(of name: String) -> Provenance {
    guard case .response(let response) = variables[name] else { return provenances[name] ?? .other }
    return Provenance(url: (response.members[ResponseMember.url.rawValue]?.string ?? "").utf8)
  }

  /// Returns the combined origin of the variables that the template refers to.
  func provenance(of template: Template) -> Provenance {
    var names: Set<String> = []
    template.forEachReference { names.insert($0.name) }
    return names.reduce(nil) { provenance(of: $1).merged(with: $0) } ?? .other
  }

  mutating func forget(_ name: String) { put(nil, as: name) }

  mutating func set(_ name: String, to value: JSONValue, from source: Provenance = .other) throws(FlowFailure) {
    put(.value(value), as: name)
    provenances[name] = source == .other ? nil : source
    try checkSize(name)
  }

  mutating func set(_ name: String, to response: StoredResponse) throws(FlowFailure) {
    put(.response(response), as: name)
    try checkSize(name)
  }

  /// Appends to a list without copying it, so that building a list takes linear time.
  ///
  /// - Parameter elements: one or more JSON values, with commas between them.
  mutating func append(_ elements: ArraySlice<UInt8>, to name: String, from source: Provenance) throws(FlowFailure) {
    let earlier = provenance(of: name)
    var list = try removeList(name)
    // Remove the closing bracket. The list has elements if anything but whitespace follows the opening bracket.
    list.removeLast()
    let hasElements = list.dropFirst().contains { $0 > UInt8(ascii: " ") }
    if hasElements { list.append(UInt8(ascii: ",")) }
    list += elements
    list.append(UInt8(ascii: "]"))
    try set(name, to: JSONValue(trusted: list), from: source.merged(with: hasElements ? earlier : nil))
  }

  /// Removes the list variable and returns its JSON text, so that the caller holds the only reference to the storage.
  private mutating func removeList(_ name: String) throws(FlowFailure) -> ArraySlice<UInt8> {
    guard let variable = variables[name] else { return ArraySlice("[]".utf8) }
    guard case .value(let list) = variable, list.kind == .array else {
      throw FlowFailure(.assertion, "'\(name)' is not a list; collect into another name")
    }
    forget(name)
    return list.bytes
  }

  private mutating func put(_ variable: Variable?, as name: String) {
    size += (variable?.size ?? 0) - (variables[name]?.size ?? 0)
    variables[name] = variable
  }

  private func checkSize(_ name: String) throws(FlowFailure) {
    guard size <= FlowLimits.maxVariableBytes else {
      throw FlowFailure(
        .tooLarge, "with '\(name)' the variables hold \(size) bytes; the limit is \(FlowLimits.maxVariableBytes)")
    }
  }

  /// Charges the work budget for copying a text, including escaping or unescaping it.
  mutating func spendOnCopy(of bytes: Int) throws(FlowFailure) { try spend(bytes / 4) }

  /// Charges the work budget, and throws if the budget is exhausted.
  mutating func spend(_ work: Int) throws(FlowFailure) {
    workLeft -= work
    guard workLeft >= 0 else {
      throw FlowFailure(.tooLarge, "the step exceeds the computation limit: search or copy less data in it")
    }
  }
}

extension Variables {
  /// Returns the referenced value with the reference's functions (such as `|trim`) applied, or nil if the value does
  /// not exist.
  mutating func find(_ reference: Reference) throws(FlowFailure) -> ResolvedValue? {
    let found: ResolvedValue? =
      switch variables[reference.name] {
      case nil: dummyValue.map { .value(.string($0)) } ?? builtInValue(reference.name)
      case .value(let value): try part(of: value, at: reference.tokens[...])
      case .response(let response): try part(of: response, at: reference.tokens)
      }
    guard let found, !reference.functions.isEmpty else { return found }
    return try applyingFunctions(found, of: reference)
  }

  /// Returns the value at the path `tokens` in a response, or the entire response if the path is empty.
  private mutating func part(of response: StoredResponse, at tokens: [String]) throws(FlowFailure) -> ResolvedValue? {
    let path = tokens.dropFirst()
    switch tokens.first {
    case nil:
      try spendOnCopy(
        of: response.members.bytes.count + (response.body?.count ?? 0) + (response.json?.bytes.count ?? 0))
      return .value(Self.whole(response))
    case ResponseMember.body.rawValue: return path.isEmpty ? response.body.map { .text($0) } : nil
    case ResponseMember.json.rawValue:
      guard let json = response.json else { return nil }
      return try part(of: json, at: path)
    default: return try part(of: response.members, at: tokens[...])
    }
  }

  private mutating func builtInValue(_ name: String) -> ResolvedValue? {
    switch BuiltInVariable(rawValue: name) {
    case .uuid: .value(.string(UUIDv7(at: date, using: &generator).text))
    case .now: .value(.string(date.rfc3339))
    case nil: nil
    }
  }

  /// Returns the part of `value` at the path `tokens`, or nil if there is none.
  private mutating func part(of value: JSONValue, at tokens: ArraySlice<String>) throws(FlowFailure) -> ResolvedValue? {
    guard !tokens.isEmpty else { return .value(value) }
    // A lookup scans only part of the value and is fast, so it is charged at a reduced rate.
    try spend(1 + tokens.count * value.bytes.count / 16)
    return value.at(JSONPointer(tokens: Array(tokens))).map { .value($0) }
  }

  /// Returns the response as one JSON object, including its body.
  private static func whole(_ response: StoredResponse) -> JSONValue {
    .object { object in
      response.members.forEachMember { object.member($0.string, $1) }
      object.member("body", ifPresent: response.body.map { String(decoding: $0, as: UTF8.self) })
      object.member("json", ifPresent: response.json)
    }
  }

  /// Returns `found.searchable`, and charges the work budget for the conversion.
  mutating func text(of found: ResolvedValue) throws(FlowFailure) -> [UInt8] {
    if case .value = found { try spendOnCopy(of: found.size) }
    return found.searchable
  }

  mutating func json(of found: ResolvedValue) throws(FlowFailure) -> JSONValue {
    if case .text(let bytes) = found { try spendOnCopy(of: bytes.count) }
    return found.json
  }

  /// Returns the value as JSON in its own storage, so that it does not retain a larger buffer.
  mutating func copy(of found: ResolvedValue) throws(FlowFailure) -> JSONValue {
    try spendOnCopy(of: found.size)
    return found.json.detached
  }

  /// Returns the pattern's first match, and charges the work budget. `groups` is the number of capture groups to
  /// record.
  mutating func search(
    _ pattern: Pattern, in text: [UInt8], from start: Int = 0, groups: Int
  ) throws(FlowFailure) -> PatternMatch? {
    do throws(PatternError) {
      return try pattern.firstMatch(in: text.span, from: start, groups: groups, stepsLeft: &workLeft)
    } catch {
      throw FlowFailure(.tooLarge, "the pattern \(pattern.text) in \(text.count) bytes: \(error.message)")
    }
  }

  /// Evaluates an equality condition by comparing `found` with the rendered `operand`. A missing value equals nothing.
  mutating func equal(_ found: ResolvedValue?, _ operand: Template) throws(FlowFailure) -> Bool {
    let wanted = try render(operand)
    guard let found else { return false }
    try spend(found.size + wanted.bytes.count)
    if case .text(let bytes) = found, let text = wanted.string { return bytes.elementsEqual(text.utf8) }
    // Charge twice, because comparing JSON also looks up members and parses numbers and escapes.
    try spend(found.size + wanted.bytes.count)
    return found.json == wanted
  }

  /// Returns `found` and the rendered `operand` as numbers for a comparison, or nil if either is not a number.
  mutating func numbers(_ found: ResolvedValue?, _ operand: Template) throws(FlowFailure) -> (Double, Double)? {
    let bound = ResolvedValue.value(try render(operand))
    try spend((found?.size ?? 0) + bound.size)
    guard let left = found?.number, let right = bound.number else { return nil }
    return (left, right)
  }
}
