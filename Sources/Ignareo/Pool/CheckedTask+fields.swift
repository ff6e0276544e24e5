internal import Clockwork
internal import JSON
internal import Messages

extension CheckedTask {
  /// The contract's fields of a task, each as it was given, and the first thing that is wrong with them.
  struct Fields {
    private(set) var type: String?
    private(set) var arguments: JSONValue?
    private(set) var name: String?
    private(set) var key: String?
    private(set) var limit: TaskLimit?
    private(set) var priority: Int8 = 0
    private(set) var timeout: Duration?
    private(set) var deadline: Duration?
    private(set) var delay: Duration?
    private(set) var startAt: Timestamp?
    private(set) var meta: JSONValue?
    private(set) var attempts: Int?
    private(set) var isRepeatable: Bool?
    private(set) var fault: TaskFailure?
    private var seen: Set = []

    mutating func take(_ key: JSONKey, _ value: JSONValue) {
      guard fault == nil else { return }
      do throws(TaskFailure) { try read(key, value) } catch { fault = error }
    }

    /// Null counts as absent, but for the arguments.
    private mutating func read(_ key: JSONKey, _ value: JSONValue) throws(TaskFailure) {
      guard let field = Field(key) else {
        throw Argument(value, at: JSONPointer(tokens: [key.shown]).description).unknown(
          among: Field.allCases.map(\.name))
      }
      let argument = Argument(value, at: field.pointer)
      // Which one was meant?
      guard seen.insert(Set(field)).inserted else { throw argument.refused("is given twice") }
      if value.isNull, field != .args { return }
      switch field {
      case .task: type = try argument.string()
      case .args: arguments = value
      case .id: name = try argument.string()
      case .key: self.key = try argument.string()
      case .limit: limit = try Self.checked(limit: argument)
      case .timeout: timeout = try argument.seconds(upTo: Limits.longestTimeout)
      case .deadline: deadline = try argument.seconds(upTo: Limits.longestTimeout)
      case .delay: delay = value.double == 0 ? .zero : try argument.seconds(upTo: Limits.longestTimeout)
      case .startAt:
        startAt = value.string.flatMap(Timestamp.init(rfc3339:))
        if startAt == nil { throw argument.refused("must be \(StartTime.requirement)") }
      case .meta: meta = value
      // Only a batch deduplicates.
      case .once: _ = try argument.string()
      case .whereTags: try Self.check(tags: argument)
      case .attempts: attempts = try argument.integer(in: 1...Limits.mostAttempts)
      case .repeatable: isRepeatable = try argument.bool()
      case .priority: priority = Int8(try argument.integer(in: -100...100))
      }
    }

    /// Which nodes may run it is the whole cluster's affair, too.
    private static func check(tags: Argument) throws(TaskFailure) {
      for (_, argument) in try tags.members() { _ = try argument.string() }
    }

    /// Enforced only for a coordinator's tasks, but an invalid one is always refused.
    private static func checked(limit: Argument) throws(TaskFailure) -> TaskLimit {
      do { return try TaskLimit(json: limit.value) } catch {
        let pointer = JSONPointer(tokens: ["limit"] + (error.field.map { [$0] } ?? []))
        throw Argument(limit.value, at: pointer.description).refused(error.requirement)
      }
    }
  }

  private enum Field: UInt16, CaseIterable {
    case task, args, id, key, limit, timeout, deadline, delay, whereTags, attempts, repeatable, priority, startAt, meta
    case once

    init?(_ key: JSONKey) {
      switch key {
      case "task": self = .task
      case "args": self = .args
      case "id": self = .id
      case "key": self = .key
      case "limit": self = .limit
      case "timeout_s": self = .timeout
      case "deadline_s": self = .deadline
      case "delay_s": self = .delay
      case "where": self = .whereTags
      case "attempts": self = .attempts
      case "repeatable": self = .repeatable
      case "priority": self = .priority
      case "start_at": self = .startAt
      case "meta": self = .meta
      case "once": self = .once
      default: return nil
      }
    }

    var name: String { String(pointer.dropFirst()) }

    /// Each is short enough to be no allocation.
    var pointer: String {
      switch self {
      case .task: "/task"
      case .args: "/args"
      case .id: "/id"
      case .key: "/key"
      case .limit: "/limit"
      case .timeout: "/timeout_s"
      case .deadline: "/deadline_s"
      case .delay: "/delay_s"
      case .whereTags: "/where"
      case .attempts: "/attempts"
      case .repeatable: "/repeatable"
      case .priority: "/priority"
      case .startAt: "/start_at"
      case .meta: "/meta"
      case .once: "/once"
      }
    }
  }

  private struct Set: OptionSet {
    let rawValue: UInt16

    init(rawValue: UInt16) { self.rawValue = rawValue }
    init(_ field: Field) { rawValue = 1 << field.rawValue }
  }
}
