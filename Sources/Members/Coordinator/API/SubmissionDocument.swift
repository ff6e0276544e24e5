import Batch
import JSON
import Messages
import Net

/// The parsed JSON body of a submission: `{"name","tasks":[…],"defaults":{…},"callback_url","open":false}`.
///
/// Instead of `tasks`, a body can have `"template":{…},"take":["pool",…]`. The tasks are then created by filling in the
/// template with items from those pools (named collections of inputs).
struct SubmissionDocument: Sendable {
  /// The options of the request's query and headers, overruled by those of the body.
  private(set) var options: BatchOptions
  private(set) var tasks: [JSONValue] = []
  private(set) var template: JSONValue?
  /// The names of the pools whose items fill in `template`.
  private(set) var take: [String]?
  /// Whether the body is a bare array instead of an object, as that of an addition may be and that of items must be.
  private(set) var isBareArray = false
  private let request: BatchOptions.Request
  private var seenKeys: Set<String> = []

  init(_ body: [UInt8], of request: BatchOptions.Request, over options: BatchOptions) throws(Problem) {
    self.request = request
    self.options = options
    let value = try JSONValue(body: body)
    if request == .addition || request == .items, value.kind == .array {
      tasks = elements(of: value)
      isBareArray = true
      return
    }
    if request == .items {
      throw .badRequest("A JSON body must be an array of items; use NDJSON for one item per line.", pointer: "")
    }
    guard value.kind == .object else {
      throw .badRequest(
        "A submission must be an object such as {\"tasks\":[{\"task\":\"echo\"}]}, not \(value.kind.nameWithArticle).",
        pointer: "")
    }
    try value.forEachMember { key, value throws(Problem) in try parseMember(key, value) }
    if template != nil || take != nil {
      try checkTemplateFields(value)
      return
    }
    guard value["tasks"] != nil || self.options.isOpen else {
      throw .badRequest("tasks is missing: an array of task objects.", pointer: "/tasks")
    }
  }

  /// Ensures that `template` and `take` appear together, and without `tasks` or `open`.
  private func checkTemplateFields(_ value: JSONValue) throws(Problem) {
    guard template != nil else {
      throw .badRequest(
        "template is missing: take requires a task template for the pools' items.", pointer: "/template")
    }
    guard take != nil else {
      throw .badRequest(
        "take is missing: template requires the names of the pools that supply its items.", pointer: "/take")
    }
    for (name, isPresent) in [("tasks", value["tasks"] != nil), ("open", options.isOpen)] where isPresent {
      throw .badRequest(
        "\(name) cannot be combined with template: all tasks of the batch are created from pool items.",
        pointer: "/\(name)")
    }
  }

  /// Returns the elements of an array, but stops collecting once the request is certain to be rejected: after enough
  /// non-objects to fill the error report, or after more items than one request may add. This bounds the memory for an
  /// array of millions of tiny values.
  private func elements(of list: JSONValue) -> [JSONValue] {
    var elements: [JSONValue] = []
    var invalidCount: Int = 0
    list.forEachElement { element in
      guard invalidCount < CoordinatorLimits.maxReportedErrors,
        request != .items
          || elements.count <= CoordinatorLimits.maxAdditionBytes / CoordinatorLimits.bufferedTaskOverheadBytes
      else { return }
      elements.append(element)
      if request != .items, element.kind != .object { invalidCount += 1 }
    }
    return elements
  }

  private mutating func parseMember(_ key: JSONKey, _ value: JSONValue) throws(Problem) {
    guard seenKeys.insert(key.truncated).inserted else {
      throw .badRequest(
        "\(key.truncated) appears twice; specify it once.", pointer: JSONPointer(tokens: [key.truncated]).description)
    }
    if try options.decode(key, value, of: request) { return }
    switch key {
    case "tasks":
      guard value.kind == .array else {
        throw .badRequest(
          "tasks must be an array of task objects, not \(value.kind.nameWithArticle).", pointer: "/tasks")
      }
      tasks = elements(of: value)
    case "template" where request != .addition:
      try Self.checkSize(of: value, "a template", at: "/template")
      template = value.isNull ? nil : value
    case "take" where request != .addition: take = value.isNull ? nil : try Self.poolNames(value)
    default:
      let known = ["tasks"] + (request == .batch ? ["template", "take"] : []) + BatchOptions.names(inBodyOf: request)
      throw .badRequest(
        "\(key.truncated) is not a known field; this request accepts \(known.joined(separator: ", ")).",
        pointer: JSONPointer(tokens: [key.truncated]).description)
    }
  }

  static func checkSize(of value: JSONValue, _ subject: String, at pointer: String) throws(Problem) {
    guard value.bytes.count > TaskLimits.maxBytes else { return }
    let detail = "\(pointer): \(subject) must be at most \(TaskLimits.maxBytes) bytes (1 MiB), like a task"
    throw Problem(
      status: 413, code: "too_large", title: "A task is too large; nothing was stored", detail: detail,
      errors: [Problem.ErrorDetail(pointer: pointer, detail: detail)])
  }

  private static func poolNames(_ value: JSONValue) throws(Problem) -> [String] {
    guard let elements = value.elements, 1...PoolLimits.maxSources ~= elements.count else {
      throw .badRequest("take must be an array of 1 to \(PoolLimits.maxSources) pool names.", pointer: "/take")
    }
    var names: [String] = []
    for (index, element) in elements.enumerated() {
      guard let name = element.string, PoolName.isValid(name), !names.contains(name) else {
        throw .badRequest("take must name each pool once: \(PoolName.rule).", pointer: "/take/\(index)")
      }
      names.append(name)
    }
    return names
  }
}
