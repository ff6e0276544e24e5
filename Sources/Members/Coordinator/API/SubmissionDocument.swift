import Batch
import JSON
import Messages
import Net

/// The parsed JSON body of a submission: `{"name","tasks":[…],"defaults":{…},"callback_url","open":false}`.
///
/// Instead of `tasks`, a body can have `"template":{…},"take":["pool",…]`. The tasks are then created by filling in the
/// template with items from those pools (named collections of inputs).
struct SubmissionDocument: Sendable {
  /// The kind of request that the body belongs to, which determines the fields that it may have.
  enum Purpose: Sendable {
    /// A new batch.
    ///
    /// - Parameter isOpen: the value of the `?open=` query parameter.
    case batch(isOpen: Bool)
    /// More tasks for an existing batch: an object with only `tasks` and `defaults`, or a bare array of tasks.
    case addition
    /// Items for a pool: an array of any JSON values.
    case items
  }

  private(set) var name: String?
  private(set) var callbackURL: String?
  /// The name of the pool that receives the values of the batch's results.
  private(set) var resultsTo: String?
  /// Whether more tasks may be added to the batch later.
  private(set) var isOpen = false
  private(set) var tasks: [JSONValue] = []
  private(set) var defaults: TaskFields?
  private(set) var template: JSONValue?
  /// The names of the pools whose items fill in `template`.
  private(set) var take: [String]?
  /// Named credentials that the tasks refer to.
  private(set) var secrets: JSONValue?
  /// The batch pauses after this many consecutive responses that deny access. 0 disables the pause.
  private(set) var stopAfter: Int?

  /// Whether the body is a bare array instead of an object.
  private(set) var isBareArray = false
  private var isAddition = false
  private var isForItems = false
  private var seenKeys: Set<String> = []

  init(_ body: [UInt8], for purpose: Purpose) throws(Problem) {
    var allowsBareArray = true
    switch purpose {
    case .batch(let isOpen):
      self.isOpen = isOpen
      allowsBareArray = false
    case .addition: isAddition = true
    case .items: isForItems = true
    }
    let value: JSONValue
    do throws(JSONError) {
      value = try JSONValue.parse(body)
    } catch {
      throw .invalidJSON("\(error.message) (\(error.position(in: body)))")
    }
    if allowsBareArray, value.kind == .array {
      tasks = elements(of: value)
      isBareArray = true
      return
    }
    if case .items = purpose {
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
    guard value["tasks"] != nil || self.isOpen else {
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
    for (name, isPresent) in [("tasks", value["tasks"] != nil), ("open", isOpen)] where isPresent {
      throw .badRequest(
        "\(name) cannot be combined with template: all tasks of the batch are created from pool items.",
        pointer: "/\(name)")
    }
  }

  /// Merges the document's task defaults with those from the query string. The document's take precedence.
  func defaults(over query: TaskFields?) throws(Problem) -> TaskFields? {
    guard let defaults else { return query }
    do throws(TaskSpecError) {
      return try defaults.over(query)
    } catch {
      throw .badRequest(error.detail, pointer: "/defaults")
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
        !isForItems
          || elements.count <= CoordinatorLimits.maxAdditionBytes / CoordinatorLimits.bufferedTaskOverheadBytes
      else { return }
      elements.append(element)
      if !isForItems, element.kind != .object { invalidCount += 1 }
    }
    return elements
  }

  private mutating func parseMember(_ key: JSONKey, _ value: JSONValue) throws(Problem) {
    guard seenKeys.insert(key.truncated).inserted else {
      throw .badRequest(
        "\(key.truncated) appears twice; specify it once.", pointer: JSONPointer(tokens: [key.truncated]).description)
    }
    switch key {
    case _ where isAddition && !(key == "tasks" || key == "defaults"):
      throw .badRequest(
        "\(key.truncated) is not allowed here; a request that adds to a batch accepts tasks and defaults.",
        pointer: JSONPointer(tokens: [key.truncated]).description)
    // A null value is the same as omitting the field.
    case "name" where value.isNull, "defaults" where value.isNull, "callback_url" where value.isNull,
      "results_to" where value.isNull, "open" where value.isNull, "template" where value.isNull,
      "take" where value.isNull, "secrets" where value.isNull, "stop_after" where value.isNull:
      break
    case "secrets": secrets = value
    case "stop_after":
      do { stopAfter = try BatchChange(.object { $0.member("stop_after", value) }).stopAfter } catch {
        throw .badRequest("\(error.detail).", pointer: "/stop_after")
      }
    case "open":
      guard let flag = value.bool else { throw .badRequest("open must be true or false.", pointer: "/open") }
      isOpen = flag
    case "template":
      try Self.checkSize(of: value, "a template", at: key)
      template = value
    case "take": take = try Self.poolNames(value)
    case "name":
      guard let text = value.string else { throw .badRequest("name must be a string.", pointer: "/name") }
      name = try SubmissionOptions.checked(name: text)
    case "callback_url":
      guard let text = value.string else {
        throw .badRequest("callback_url must be a string.", pointer: "/callback_url")
      }
      callbackURL = try SubmissionOptions.checked(callbackURL: text)
    case "results_to":
      guard let text = value.string else { throw .badRequest("results_to must be a string.", pointer: "/results_to") }
      resultsTo = try SubmissionOptions.checked(resultsTo: text)
    case "tasks":
      guard value.kind == .array else {
        throw .badRequest(
          "tasks must be an array of task objects, not \(value.kind.nameWithArticle).", pointer: "/tasks")
      }
      tasks = elements(of: value)
    case "defaults":
      // The defaults are merged into every task, so the size limit of a task applies to them too.
      try Self.checkSize(of: value, "the defaults object", at: key)
      do throws(TaskSpecError) {
        defaults = try TaskFields(value)
      } catch {
        let error = error.prefixed(JSONPointer(tokens: ["defaults"]))
        throw .badRequest("\(error.pointer): \(error.detail)", pointer: error.pointer.description)
      }
    default:
      let name = key.truncated
      throw .badRequest(
        "\(name) is not a known field; a submission has name, tasks, defaults, callback_url, results_to, open, "
          + "template, take, secrets and stop_after.",
        pointer: JSONPointer(tokens: [name]).description)
    }
  }

  private static func checkSize(of value: JSONValue, _ subject: String, at key: JSONKey) throws(Problem) {
    guard value.bytes.count > TaskLimits.maxBytes else { return }
    let detail = "/\(key.string): \(subject) must be at most \(TaskLimits.maxBytes) bytes (1 MiB), like a task"
    throw Problem(
      status: 413, code: "too_large", title: "A task is too large; nothing was stored", detail: detail,
      errors: [Problem.ErrorDetail(pointer: "/\(key.string)", detail: detail)])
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
