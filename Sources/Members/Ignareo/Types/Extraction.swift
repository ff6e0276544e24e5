internal import HTML
internal import JSON
internal import Loop
internal import Net

/// The argument `extract` of `http`: fields of the value, selected from the page by CSS selectors.
struct Extraction: Sendable {
  private struct Field: Sendable {
    let name: String
    let isList: Bool
    let selector: Selector
    let pointer: String

    func tooLarge(_ problem: String) -> TaskFailure {
      TaskFailure(.tooLarge, "\(pointer) \(problem); use a more specific selector")
    }
  }

  private static let reservedNames = [
    "status", "url", "http_version", "headers", "body", "body_base64", "json", "bytes", "timing_ms",
  ]

  private let fields: [Field]

  init(_ argument: Argument) throws(TaskFailure) {
    guard let count = argument.value.members?.count, (1...Limits.extractedFields).contains(count) else {
      throw argument.refused(
        "must be an object of 1 to \(Limits.extractedFields) names with CSS selectors, such as {\"title\":\"h1::text\"}"
      )
    }
    var fields: [Field] = []
    for (key, member) in try argument.members() {
      let isList = key.hasSuffix("[]")
      let name = isList ? String(key.dropLast(2)) : key
      guard !name.isEmpty, !name.utf8.contains(where: ".[]".utf8.contains) else {
        throw member.refused("needs a name without dots or brackets, such as title, or tags[] for a list")
      }
      guard !Self.reservedNames.contains(name), !fields.contains(where: { $0.name == name }) else {
        throw member.refused("collides with another field of the value; use a name such as page_\(name)")
      }
      let text = try member.string()
      do {
        fields.append(Field(name: name, isList: isList, selector: try Selector(text), pointer: member.pointer))
      } catch {
        throw member.refused("is not a valid CSS selector: \(error.message)")
      }
    }
    self.fields = fields
  }

  var names: [String] { fields.map(\.name) }

  /// An object with the fields. A large page, or one that takes the selectors long, is read off the event loop.
  func fields(of response: HTTPClientResponse, _ context: TaskContext) async throws -> JSONValue {
    let text = try await BodyText.read(response, context) ?? []
    let runner = context.runner
    guard let reader = runner.reader else { return try select(from: text, work: Limits.selectorSteps).get() }
    if text.count <= Limits.answerReadAtOnce {
      while runner.computing.areSpent { try await context.sleep(.zero) }
      let result = runner.computing.compute { select(from: text, work: Limits.selectorStepsOnLoop) }
      if case .success(let fields) = result { return fields }
    }
    return try await reader.run(on: runner.loop) { select(from: text, work: Limits.selectorSteps) }.get()
  }

  private func select(from text: [UInt8], work: Int) -> Result<JSONValue, TaskFailure> {
    let document = HTMLDocument(text)
    var work = work
    var matches: [[String]] = []
    var bytesLeft = Limits.extractedBytes(pageBytes: text.count)
    for field in fields {
      let limit = field.isList ? Limits.extractedValues + 1 : 1
      guard let values = field.selector.values(in: document, limit: limit, work: &work) else {
        return .failure(field.tooLarge("takes too many steps on this page"))
      }
      guard values.count <= Limits.extractedValues else {
        return .failure(field.tooLarge("has more than \(Limits.extractedValues) matches"))
      }
      bytesLeft -= values.reduce(0) { $0 + $1.utf8.count }
      guard bytesLeft >= 0 else { return .failure(field.tooLarge("selects several times the page's size")) }
      matches.append(values)
    }
    return .success(
      .object { object in
        for (field, values) in zip(fields, matches) {
          if field.isList {
            object.member(field.name, values)
          } else if let value = values.first {
            object.member(field.name, value)
          } else {
            object.member(field.name, JSONValue.null)
          }
        }
      })
  }
}
