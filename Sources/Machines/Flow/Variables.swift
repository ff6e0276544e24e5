internal import Clockwork
internal import JSON
internal import Pattern
internal import Substitution

/// What a reference leads to.
enum Found: Sendable {
  case value(JSONValue)
  /// An answer's body: text that was never written as JSON.
  case text([UInt8])

  /// As JSON; a body that is no UTF-8 has U+FFFD where it is none.
  var json: JSONValue {
    switch self {
    case .value(let value): value
    case .text(let bytes): .string(String(decoding: bytes, as: UTF8.self))
    }
  }

  /// What a pattern searches: a string's text, anything else as its JSON.
  var searchable: [UInt8] {
    switch self {
    case .value(let value): value.string.map { Array($0.utf8) } ?? Array(value.bytes)
    case .text(let bytes): bytes
    }
  }

  /// About as many bytes as it has.
  var size: Int {
    switch self {
    case .value(let value): value.bytes.count
    case .text(let bytes): bytes.count
    }
  }

  /// A number, or a text that is one and nothing else.
  var number: Double? {
    guard case .value(let value) = self else { return nil }
    if let text = value.string { return (try? JSONValue.parse(text))?.double }
    return value.double
  }
}

/// A flow's variables, and what may still be computed with them in one go.
struct Variables: Sendable {
  enum Variable: Sendable {
    case value(JSONValue)
    case answer(KeptAnswer)

    var size: Int {
      switch self {
      case .value(let value): value.bytes.count
      case .answer(let answer): answer.size
      }
    }
  }

  private(set) var variables: [String: Variable] = [:]
  /// By name, the origin of each variable that was derived from a response.
  private var provenances: [String: Provenance] = [:]
  private var size = 0
  /// Everything that walks over bytes takes from it.
  var workLeft: Int
  /// Before a flow runs: what is not known yet counts as found, and is this text.
  var sample: String?
  /// While a request is written: of a body that is no text, only a function's text can be sent.
  var isSending = false
  /// For the values that nobody sets: chance, and what the calendar says.
  var generator = SplitMix64(seed: 0)
  var date = Timestamp(milliseconds: 0)

  init(workLeft: Int = FlowLimits.work) { self.workLeft = workLeft }

  func knows(_ name: String) -> Bool { variables[name] != nil }

  func provenance(of name: String) -> Provenance {
    guard case .answer(let answer) = variables[name] else { return provenances[name] ?? .other }
    return Provenance(url: (answer.members[ResponseMember.url.rawValue]?.string ?? "").utf8)
  }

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

  mutating func set(_ name: String, to answer: KeptAnswer) throws(FlowFailure) {
    put(.answer(answer), as: name)
    try checkSize(name)
  }

  /// In place, so that a list of n elements takes time in proportion to n.
  ///
  /// - Parameter elements: one or more JSON values, with commas between them.
  mutating func append(_ elements: ArraySlice<UInt8>, to name: String, from source: Provenance) throws(FlowFailure) {
    let earlier = provenance(of: name)
    var list = try takeList(name)
    list.removeLast()
    let hasElements = list.dropFirst().contains { $0 > UInt8(ascii: " ") }
    if hasElements { list.append(UInt8(ascii: ",")) }
    list += elements
    list.append(UInt8(ascii: "]"))
    try set(name, to: JSONValue(trusted: list), from: source.merged(with: hasElements ? earlier : nil))
  }

  private mutating func takeList(_ name: String) throws(FlowFailure) -> ArraySlice<UInt8> {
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
    guard size <= FlowLimits.variableBytes else {
      throw FlowFailure(
        .tooLarge, "with '\(name)' the variables hold \(size) bytes; the limit is \(FlowLimits.variableBytes)")
    }
  }

  /// To read a text's escapes or to write them, and to copy it.
  mutating func spendOnCopy(of bytes: Int) throws(FlowFailure) { try spend(bytes / 4) }

  mutating func spend(_ work: Int) throws(FlowFailure) {
    workLeft -= work
    guard workLeft >= 0 else {
      throw FlowFailure(.tooLarge, "the step exceeds the computation limit: search or copy less data in it")
    }
  }
}

extension Variables {
  /// With its functions applied; nil when the variable has no such part.
  mutating func find(_ reference: Reference) throws(FlowFailure) -> Found? {
    let found: Found? =
      switch variables[reference.name] {
      case nil: sample.map { .value(.string($0)) } ?? drawn(reference.name)
      case .value(let value): try part(of: value, at: reference.tokens[...])
      case .answer(let answer): try part(of: answer, at: reference.tokens)
      }
    guard let found, !reference.functions.isEmpty else { return found }
    return try changed(found, by: reference)
  }

  private mutating func part(of answer: KeptAnswer, at tokens: [String]) throws(FlowFailure) -> Found? {
    let rest = tokens.dropFirst()
    switch tokens.first {
    case nil:
      try spendOnCopy(of: answer.members.bytes.count + (answer.body?.count ?? 0) + (answer.json?.bytes.count ?? 0))
      return .value(Self.whole(answer))
    case ResponseMember.body.rawValue: return rest.isEmpty ? answer.body.map { .text($0) } : nil
    case ResponseMember.json.rawValue:
      guard let json = answer.json else { return nil }
      return try part(of: json, at: rest)
    default: return try part(of: answer.members, at: tokens[...])
    }
  }

  private mutating func drawn(_ name: String) -> Found? {
    switch DrawnValue(rawValue: name) {
    case .uuid: .value(.string(UUIDv7(at: date, using: &generator).text))
    case .now: .value(.string(date.rfc3339))
    case nil: nil
    }
  }

  private mutating func part(of value: JSONValue, at tokens: ArraySlice<String>) throws(FlowFailure) -> Found? {
    guard !tokens.isEmpty else { return .value(value) }
    // A look-up walks over a fraction of what it looks into; it does so quickly.
    try spend(1 + tokens.count * value.bytes.count / 16)
    return value.at(JSONPointer(tokens: Array(tokens))).map { .value($0) }
  }

  private static func whole(_ answer: KeptAnswer) -> JSONValue {
    .object { object in
      answer.members.forEachMember { object.member($0.string, $1) }
      object.member("body", ifPresent: answer.body.map { String(decoding: $0, as: UTF8.self) })
      object.member("json", ifPresent: answer.json)
    }
  }

  /// What a pattern searches.
  mutating func text(of found: Found) throws(FlowFailure) -> [UInt8] {
    if case .value = found { try spendOnCopy(of: found.size) }
    return found.searchable
  }

  mutating func json(of found: Found) throws(FlowFailure) -> JSONValue {
    if case .text(let bytes) = found { try spendOnCopy(of: bytes.count) }
    return found.json
  }

  /// Its JSON, which keeps nothing else alive.
  mutating func copy(of found: Found) throws(FlowFailure) -> JSONValue {
    try spendOnCopy(of: found.size)
    return found.json.detached
  }

  mutating func search(
    _ pattern: Pattern, in text: [UInt8], from start: Int = 0, groups: Int
  ) throws(FlowFailure) -> PatternMatch? {
    do throws(PatternError) {
      return try pattern.firstMatch(in: text.span, from: start, groups: groups, stepsLeft: &workLeft)
    } catch {
      throw FlowFailure(.tooLarge, "the pattern \(pattern.text) in \(text.count) bytes: \(error.message)")
    }
  }

  mutating func equal(_ found: Found?, _ operand: Template) throws(FlowFailure) -> Bool {
    let wanted = try render(operand)
    guard let found else { return false }
    try spend(found.size + wanted.bytes.count)
    if case .text(let bytes) = found, let text = wanted.string { return bytes.elementsEqual(text.utf8) }
    // Members are looked up by their names, numbers and escapes are read: a byte of JSON costs more than one of text.
    try spend(found.size + wanted.bytes.count)
    return found.json == wanted
  }

  /// nil unless both are numbers.
  mutating func numbers(_ found: Found?, _ operand: Template) throws(FlowFailure) -> (Double, Double)? {
    let bound = Found.value(try render(operand))
    try spend((found?.size ?? 0) + bound.size)
    guard let left = found?.number, let right = bound.number else { return nil }
    return (left, right)
  }
}
