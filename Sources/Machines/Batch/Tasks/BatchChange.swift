package import JSON
package import Messages

/// New settings for a running batch. They apply to tasks that have not been sent yet, and to tasks that are added
/// later.
package struct BatchChange: Sendable, Equatable {
  /// The valid values of `stopAfter`. It is bounded because the scheduler keeps that many tasks' errors in memory.
  package static let stopAfterRange = 0...10_000

  /// Overrides the priority of all the batch's tasks.
  package var priority: Int8?
  /// Rate and concurrency limits by key (a host or a custom string), which override the tasks' own limits. An empty
  /// `TaskLimit` removes the key's limit.
  package var limits: [String: TaskLimit] = [:]
  /// The batch pauses after this many consecutive responses that deny access. 0 disables the pause.
  package var stopAfter: Int?
  /// Set if another coordinator may already have run some of the batch's tasks. This appears only in the journal.
  package var doubt: BatchDoubt?
  /// Settings that apply only if the batch belongs to a task queue.
  package var queue = QueueSettings()

  package init(priority: Int8? = nil, limits: [String: TaskLimit] = [:]) {
    self.priority = priority
    self.limits = limits
  }

  package var isEmpty: Bool { self == BatchChange() }

  /// Applies a later change on top of this one. The later values win.
  package mutating func merge(_ later: BatchChange) {
    priority = later.priority ?? priority
    stopAfter = later.stopAfter ?? stopAfter
    doubt = later.doubt ?? doubt
    limits.merge(later.limits) { $1 }
    queue.merge(later.queue)
  }

  // MARK: As JSON

  /// Parses JSON such as `{"priority":5,"limits":{"shop.example":{"rate_per_s":20},"slow.example":null}}`. A null limit
  /// removes the key's limit.
  package init(_ value: JSONValue) throws(TaskSpecError) {
    try value.forEachMember { key, value throws(TaskSpecError) in
      switch key {
      case "priority":
        guard let priority = value.int, TaskLimits.priorityRange.contains(priority) else {
          throw TaskFields.invalidValue("priority", "an integer from -100 to 100", value)
        }
        self.priority = Int8(priority)
      case "limits": try parseLimits(value)
      case "stop_after":
        guard let count = value.int, Self.stopAfterRange.contains(count) else {
          throw TaskFields.invalidValue("stop_after", "an integer from 0 to \(Self.stopAfterRange.upperBound)", value)
        }
        stopAfter = count
      case "doubt": doubt = BatchDoubt(value)
      default: break
      }
    }
    queue = try QueueSettings(value)
  }

  private mutating func parseLimits(_ value: JSONValue) throws(TaskSpecError) {
    guard value.kind == .object else {
      throw TaskFields.invalidValue("limits", "an object such as {\"shop.example\":{\"rate_per_s\":20}}", value)
    }
    try value.forEachMember { key, value throws(TaskSpecError) in
      do throws(TaskSpecError) { limits[key.string] = value.isNull ? TaskLimit() : try TaskLimit(value) } catch {
        throw TaskSpecError(at: JSONPointer(tokens: ["limits", key.string]), error.detail)
      }
    }
  }

  /// Writes only `priority`, `stop_after` and `limits`.
  package func write(into object: inout JSONWriter) {
    if let priority { object.member("priority", Int(priority)) }
    if let stopAfter { object.member("stop_after", stopAfter) }
    guard !limits.isEmpty else { return }
    object.object("limits") { object in
      for (key, limit) in limits.sorted(by: { $0.key < $1.key }) {
        object.key(key)
        if limit == TaskLimit() { object.null() } else { object.object { limit.write(into: &$0) } }
      }
    }
  }

  /// The complete change as JSON, including `queue` and `doubt`.
  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object { object in
      write(into: &object)
      queue.writeWithCursors(into: &object)
      if let doubt { object.object("doubt") { doubt.write(into: &$0) } }
    }
    return writer.bytes
  }
}
