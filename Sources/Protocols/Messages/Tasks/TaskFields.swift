package import Clockwork
package import JSON

/// The parsed fields of a task's JSON object, such as `{"task":"http","args":{"url":"http://a/"},"attempts":3}`. Nodes,
/// which run tasks, and coordinators, which accept and distribute them, share this parser.
///
/// Every field is optional, because the type also represents a submission's defaults for all of its tasks, which may
/// omit any field. A null value counts as an absent field, except for `args`.
package struct TaskFields: Sendable {
  /// The role that parses the task, which determines how strictly fields are validated.
  package enum ParsingRole: Sendable {
    case node
    /// Validates more strictly than `node`. A coordinator keeps task type names, keys and tags in its tables, so it
    /// limits their size. It tracks time in milliseconds, so a deadline must be at least 1 ms.
    case coordinator
  }

  package static let names = TaskField.allCases.map(\.rawValue)
  /// The fields that a submission's defaults may have.
  package static let defaultable = names.filter { $0 != TaskField.once.rawValue }

  private let role: ParsingRole
  /// The original JSON object; null if the caller passed its members to `parseMember` instead.
  package private(set) var source = JSONValue.null
  /// The name of the task type.
  package private(set) var task: String?
  package private(set) var args: JSONValue?
  /// The submitter's ID for the task, as a JSON string.
  package private(set) var id: JSONValue?
  /// The rate limit key. Tasks with the same key share `limit` and prefer the same node.
  package private(set) var key: String?
  /// The rate and concurrency limit for the tasks with this `key`.
  package private(set) var limit: TaskLimit?
  package private(set) var timeoutSeconds: Double?
  /// The deadline, measured from when the task was accepted.
  package private(set) var deadlineSeconds: Double?
  /// The minimum time from when the task was accepted to its start.
  package private(set) var delaySeconds: Double?
  /// The tags that a node must have to run the task: the `where` member.
  package private(set) var tags: [NodeTag]?
  /// The maximum number of attempts, including the first.
  package private(set) var attempts: Int?
  /// Whether the task is idempotent, and so may run again if it is unknown whether it took effect.
  package private(set) var isRepeatable: Bool?
  package private(set) var priority: Int?
  package private(set) var startAt: Timestamp?
  /// Arbitrary JSON that is copied to the task's result.
  package private(set) var meta: JSONValue?
  /// The deduplication key. A batch accepts only the first task with this key.
  package private(set) var once: OnceKey?
  /// Whether the task has fields that only the coordinator uses, which it removes before it sends the task to a node.
  package private(set) var hasCoordinatorFields = false
  /// The first error that `parseMember` found.
  package private(set) var error: TaskSpecError?

  /// Creates an empty value, for a caller that parses the object itself and passes each member to `parseMember`.
  package init(for role: ParsingRole) { self.role = role }

  package init(parsing bytes: ArraySlice<UInt8>, for role: ParsingRole = .coordinator) throws(TaskSpecError) {
    self.init(for: role)
    do { source = try JSONValue.parse(bytes) { parseMember($0, $1) } } catch {
      throw TaskSpecError(.notJSON, at: JSONPointer(), "not JSON: \(error)")
    }
    try validate()
  }

  package init(_ value: JSONValue, for role: ParsingRole = .coordinator) throws(TaskSpecError) {
    self.init(for: role)
    source = value
    if value.kind == .object { value.forEachMember { parseMember($0, $1) } }
    try validate()
  }

  /// Parses one member of the task object. The first error is stored in `error`, and later members are then ignored.
  package mutating func parseMember(_ key: JSONKey, _ value: JSONValue) {
    guard error == nil else { return }
    guard let field = TaskField(key) else { return error = Self.unknownFieldError(key.truncated) }
    guard !has(field) else {
      return error = TaskSpecError(
        at: JSONPointer(tokens: [field.rawValue]), "\(field.rawValue) appears twice; specify it once")
    }
    if field.isForCoordinator { hasCoordinatorFields = true }
    guard !value.isNull || field == .args else { return }
    do { try read(field, value) } catch { self.error = error }
  }

  /// Copies the fields that this task omits from `defaults`. It does not copy `args`, which the caller merges
  /// separately, or `once`, which cannot have a default.
  package mutating func inherit(from defaults: TaskFields) {
    task = task ?? defaults.task
    id = id ?? defaults.id
    key = key ?? defaults.key
    meta = meta ?? defaults.meta
    limit = limit ?? defaults.limit
    tags = tags ?? defaults.tags
    startAt = startAt ?? defaults.startAt
    attempts = attempts ?? defaults.attempts
    priority = priority ?? defaults.priority
    timeoutSeconds = timeoutSeconds ?? defaults.timeoutSeconds
    deadlineSeconds = deadlineSeconds ?? defaults.deadlineSeconds
    delaySeconds = delaySeconds ?? defaults.delaySeconds
    isRepeatable = isRepeatable ?? defaults.isRepeatable
    hasCoordinatorFields = hasCoordinatorFields || defaults.hasCoordinatorFields
  }

  @inline(__always)
  private func validate() throws(TaskSpecError) {
    if let error { throw error }
    guard source.kind == .object else {
      throw TaskSpecError(
        at: JSONPointer(),
        "a task must be a JSON object such as {\"task\":\"echo\",\"args\":{}}, not \(source.kind.nameWithArticle)")
    }
  }

  @inline(__always)
  private func has(_ field: TaskField) -> Bool {
    switch field {
    case .task: task != nil
    case .args: args != nil
    case .id: id != nil
    case .key: key != nil
    case .limit: limit != nil
    case .timeout: timeoutSeconds != nil
    case .deadline: deadlineSeconds != nil
    case .delay: delaySeconds != nil
    case .tags: tags != nil
    case .attempts: attempts != nil
    case .repeatable: isRepeatable != nil
    case .priority: priority != nil
    case .startAt: startAt != nil
    case .meta: meta != nil
    case .once: once != nil
    }
  }

  private mutating func read(_ field: TaskField, _ value: JSONValue) throws(TaskSpecError) {
    switch field {
    case .task: task = try string(value, field, upTo: TaskLimits.maxNameBytes)
    case .args: args = value
    case .id:
      guard value.kind == .string else { throw Self.invalidValue("id", "a string", value) }
      id = value
    case .key: key = try string(value, field, upTo: TaskLimits.maxKeyBytes)
    case .limit: limit = try TaskLimit(value)
    case .timeout: timeoutSeconds = try Self.seconds(value, field, atLeast: nil)
    case .deadline: deadlineSeconds = try Self.seconds(value, field, atLeast: role == .node ? nil : 0.001)
    case .delay: delaySeconds = try Self.seconds(value, field, atLeast: 0)
    case .tags: tags = try tags(value)
    case .attempts: attempts = try Self.integer(value, field, in: TaskLimits.attemptsRange)
    case .repeatable:
      guard let flag = value.bool else { throw Self.invalidValue("repeatable", "true or false", value) }
      isRepeatable = flag
    case .priority: priority = try Self.integer(value, field, in: TaskLimits.priorityRange)
    case .startAt:
      startAt = value.string.flatMap(Timestamp.init(rfc3339:))
      guard startAt != nil else { throw Self.invalidValue("start_at", StartTime.formatDescription, value) }
    case .meta: meta = value
    case .once:
      guard let text = value.string else { throw Self.invalidValue("once", "a string", value) }
      once = OnceKey(text.utf8)
    }
  }

  @inline(__always)
  private func string(_ value: JSONValue, _ field: TaskField, upTo limit: Int) throws(TaskSpecError) -> String {
    guard let text = value.string, role == .node || (1...limit).contains(text.utf8.count) else {
      throw Self.invalidValue(field.rawValue, role == .node ? "a string" : "a string of 1 to \(limit) bytes", value)
    }
    return text
  }

  private func tags(_ value: JSONValue) throws(TaskSpecError) -> [NodeTag] {
    let expected = "an object of 1 to \(TaskLimits.maxTags) tags, such as {\"zone\":\"eu\"}"
    guard value.kind == .object else { throw Self.invalidValue("where", expected, value) }
    var tags: [NodeTag] = []
    try value.forEachMember { key, value throws(TaskSpecError) in
      let name = key.string
      guard let text = value.string, role == .node || max(text.utf8.count, name.utf8.count) <= TaskLimits.maxNameBytes
      else {
        throw Self.invalidValue(name, "a string (the tag's value)", value).prefixed(JSONPointer(tokens: ["where"]))
      }
      tags.append(NodeTag(name: name, value: text))
    }
    guard role == .node || (1...TaskLimits.maxTags).contains(tags.count) else {
      throw Self.invalidValue("where", expected, value)
    }
    return tags.sorted { $0.name < $1.name }
  }

  /// Parses a duration in seconds.
  ///
  /// - Parameter minimum: The minimum value; nil allows any number above 0.
  private static func seconds(
    _ value: JSONValue, _ field: TaskField, atLeast minimum: Double?
  ) throws(TaskSpecError) -> Double {
    guard let seconds = value.double, seconds >= minimum ?? .leastNonzeroMagnitude,
      seconds <= TaskLimits.maxTimeoutSeconds
    else {
      let range = minimum.map { "from \($0) to" } ?? "above 0 and at most"
      throw invalidValue(field.rawValue, "a number of seconds \(range) 2592000 (30 days)", value)
    }
    return seconds
  }

  private static func integer(
    _ value: JSONValue, _ field: TaskField, in range: ClosedRange<Int>
  ) throws(TaskSpecError) -> Int {
    guard let number = value.int, range.contains(number) else {
      throw invalidValue(field.rawValue, "an integer from \(range.lowerBound) to \(range.upperBound)", value)
    }
    return number
  }

  private static func unknownFieldError(_ name: String) -> TaskSpecError {
    let hint = NearestName.of(name, among: names).map { "; did you mean \($0)?" } ?? "."
    return TaskSpecError(
      at: JSONPointer(tokens: [name]),
      "a task has no field '\(name.prefix(40))'\(hint) It has \(names.joined(separator: ", "))")
  }

  package static func invalidValue(_ name: String, _ expected: String, _ value: JSONValue) -> TaskSpecError {
    let shown = value.bytes.count <= 60 ? value.text : value.kind.nameWithArticle
    return TaskSpecError(at: JSONPointer(tokens: [name]), "\(name) must be \(expected), not \(shown)")
  }
}

extension TaskLimit {
  package init(_ value: JSONValue) throws(TaskSpecError) {
    do { try self.init(json: value) } catch {
      throw TaskSpecError(at: JSONPointer(tokens: ["limit"] + (error.field.map { [$0] } ?? [])), error.message)
    }
  }
}

extension JSONValue.Kind {
  /// The name of the kind as used in error messages, such as "an object".
  package var nameWithArticle: String {
    switch self {
    case .object: "an object"
    case .array: "an array"
    case .string: "a string"
    case .number: "a number"
    case .bool: "true or false"
    case .null: "null"
    }
  }
}
