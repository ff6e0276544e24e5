package import Clockwork
package import JSON
package import Messages

/// The members of a task object that are there, checked one by one; in a submission's defaults any may be missing.
package struct TaskFields: Sendable {
  package static let names = defaultable + ["once"]
  /// Those that a submission's defaults may have.
  package static let defaultable = [
    "task", "args", "id", "key", "limit", "timeout_s", "deadline_s", "delay_s", "where", "attempts", "repeatable",
    "priority", "start_at", "meta",
  ]

  /// The object as it was written.
  package private(set) var source: JSONValue
  package private(set) var task: String?
  package private(set) var args: JSONValue?
  /// A JSON string.
  package private(set) var id: JSONValue?
  package private(set) var key: String?
  package private(set) var limit: TaskLimit?
  package private(set) var timeoutSeconds: Double?
  /// In milliseconds after the task's acceptance.
  package private(set) var deadline: UInt32?
  package private(set) var delay: UInt32?
  package private(set) var tags: [NodeTag]?
  package private(set) var attempts: Int?
  package private(set) var isRepeatable: Bool?
  package private(set) var priority: Int?
  package private(set) var startAt: Timestamp?
  /// Any JSON, which the task's result repeats.
  package private(set) var meta: JSONValue?
  package private(set) var once: OnceKey?
  /// Whether one of them is there that no node heeds, be it null.
  private(set) var concernsCoordinator = false

  static func isForCoordinator(_ key: JSONKey) -> Bool {
    key == "delay_s" || key == "deadline_s" || key == "where" || key == "meta" || key == "once"
  }

  /// Reads one task. Null counts as absent, except for `args`.
  init(parsing bytes: ArraySlice<UInt8>) throws(TaskSpecError) {
    self.init(source: .null)
    var fault: TaskSpecError?
    do {
      source = try JSONValue.parse(bytes) { key, value in
        guard fault == nil else { return }
        do throws(TaskSpecError) { try take(key, value) } catch { fault = error }
      }
    } catch {
      throw TaskSpecError(.notJSON, at: JSONPointer(), "not JSON: \(error)")
    }
    if let fault { throw fault }
    guard source.kind == .object else { throw Self.noObject(source) }
  }

  private init(source: JSONValue) { self.source = source }

  private static func noObject(_ value: JSONValue) -> TaskSpecError {
    TaskSpecError(
      at: JSONPointer(),
      "a task must be a JSON object such as {\"task\":\"echo\",\"args\":{}}, not \(value.kind.article)")
  }

  /// Null counts as absent, except for `args`.
  package init(_ value: JSONValue) throws(TaskSpecError) {
    guard value.kind == .object else { throw Self.noObject(value) }
    source = value
    try value.forEachMember { key, value throws(TaskSpecError) in try take(key, value) }
  }

  /// These fields, and those of `others` where these say nothing.
  package func over(_ others: TaskFields?) throws(TaskSpecError) -> TaskFields {
    guard let others else { return self }
    return try TaskFields(JSONValue(trusted: TaskDefaults.bytes(of: self, over: others)))
  }

  private mutating func take(_ key: JSONKey, _ value: JSONValue) throws(TaskSpecError) {
    if key == "args" {
      guard args == nil else { throw Self.twice(key) }
      args = value
      return
    }
    // Which one was meant? A node would refuse it, long after.
    let isThere =
      switch key {
      case "task": task != nil
      case "id": id != nil
      case "key": self.key != nil
      case "limit": limit != nil
      case "timeout_s": timeoutSeconds != nil
      case "deadline_s": deadline != nil
      case "delay_s": delay != nil
      case "where": tags != nil
      case "attempts": attempts != nil
      case "repeatable": isRepeatable != nil
      case "priority": priority != nil
      case "start_at": startAt != nil
      case "meta": meta != nil
      case "once": once != nil
      default: false
      }
    guard !isThere else { throw Self.twice(key) }
    try read(key, value)
  }

  private mutating func read(_ key: JSONKey, _ value: JSONValue) throws(TaskSpecError) {
    switch key {
    case _ where value.isNull && Self.names.contains { key == $0 }:
      concernsCoordinator = concernsCoordinator || Self.isForCoordinator(key) || key == "start_at"
    case "task": task = try Self.text(value, at: "task", upTo: TaskLimits.nameBytes)
    case "id":
      guard value.kind == .string else { throw Self.wrong("id", "a string", value) }
      id = value
    case "key": self.key = try Self.text(value, at: "key", upTo: TaskLimits.keyBytes)
    case "limit": limit = try TaskLimit(value)
    case "timeout_s":
      guard let seconds = value.double, seconds > 0, seconds <= TaskLimits.timeoutSeconds else {
        throw Self.wrong("timeout_s", "a number of seconds above 0 and at most 2592000 (30 days)", value)
      }
      timeoutSeconds = seconds
    case "deadline_s":
      deadline = try Self.milliseconds(value, at: "deadline_s", in: 0.001...TaskLimits.timeoutSeconds)
      concernsCoordinator = true
    case "delay_s":
      delay = try Self.milliseconds(value, at: "delay_s", in: 0...TaskLimits.timeoutSeconds)
      concernsCoordinator = true
    case "where":
      tags = try Self.tags(value)
      concernsCoordinator = true
    case "attempts": attempts = try Self.whole(value, at: "attempts", in: TaskLimits.attempts)
    case "repeatable":
      guard let flag = value.bool else { throw Self.wrong("repeatable", "true or false", value) }
      isRepeatable = flag
    case "priority": priority = try Self.whole(value, at: "priority", in: TaskLimits.priority)
    case "start_at":
      startAt = value.string.flatMap(Timestamp.init(rfc3339:))
      guard startAt != nil else { throw Self.wrong("start_at", StartTime.requirement, value) }
    case "meta": (meta, concernsCoordinator) = (value, true)
    case "once":
      guard let text = value.string else { throw Self.wrong("once", "a string", value) }
      (once, concernsCoordinator) = (OnceKey(text.utf8), true)
    default:
      let name = key.shown
      let hint = NearestName.of(name, among: Self.names).map { "; did you mean \($0)?" } ?? "."
      throw TaskSpecError(
        at: JSONPointer(tokens: [name]),
        "a task has no field '\(name.prefix(40))'\(hint) It has \(Self.names.joined(separator: ", "))")
    }
  }

  private static func text(_ value: JSONValue, at name: String, upTo limit: Int) throws(TaskSpecError) -> String {
    guard let text = value.string, !text.isEmpty, text.utf8.count <= limit else {
      throw wrong(name, "a string of 1 to \(limit) bytes", value)
    }
    return text
  }

  private static func whole(
    _ value: JSONValue, at name: String, in range: ClosedRange<Int>
  ) throws(TaskSpecError) -> Int {
    guard let number = value.int, range.contains(number) else {
      throw wrong(name, "an integer from \(range.lowerBound) to \(range.upperBound)", value)
    }
    return number
  }

  private static func twice(_ key: JSONKey) -> TaskSpecError {
    TaskSpecError(at: JSONPointer(tokens: [key.string]), "\(key.string) appears twice; specify it once")
  }

  static func wrong(_ name: String, _ wanted: String, _ value: JSONValue) -> TaskSpecError {
    let shown = value.bytes.count <= 60 ? value.text : value.kind.article
    return TaskSpecError(at: JSONPointer(tokens: [name]), "\(name) must be \(wanted), not \(shown)")
  }
}

extension TaskLimit {
  init(_ value: JSONValue) throws(TaskSpecError) {
    do { try self.init(json: value) } catch {
      throw TaskSpecError(at: JSONPointer(tokens: ["limit"] + (error.field.map { [$0] } ?? [])), error.message)
    }
  }
}

extension JSONValue.Kind {
  /// The kind with its article, for messages.
  package var article: String {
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
