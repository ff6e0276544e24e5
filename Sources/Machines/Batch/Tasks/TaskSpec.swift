import Clockwork
import Fetch
package import JSON
package import Messages

/// A submitted task: its bytes, which travel to the node as they are, and the few fields that a coordinator needs.
package struct TaskSpec: Sendable {
  /// One JSON object: the submitter's own bytes where the defaults added nothing to them.
  package let bytes: ArraySlice<UInt8>
  package let type: String
  /// The submitter's name for it, a JSON string.
  package let id: JSONValue?
  /// Whether its result repeats an `id` or a `meta`.
  package let hasEcho: Bool
  /// Whether a second copy must never run at the same time, even if it is repeatable.
  package let forbidsHedging: Bool
  /// With `@host` resolved.
  package let key: String?
  package let limit: TaskLimit?
  /// A batch takes only the first task with this key.
  package let once: OnceKey?
  package let attempts: Int
  package let isRepeatable: Bool
  /// Its submitter has not said whether it is, and its type is one that nodes know alone.
  package let followsType: Bool
  package let priority: Int
  package let traits: TaskTraits
  /// Whether `bytes` have members that `forNodes` leaves out.
  package let concernsCoordinator: Bool

  /// Reads and checks one task; what `defaults` holds counts where the task says nothing.
  package init(parsing bytes: ArraySlice<UInt8>, defaults: TaskFields? = nil) throws(TaskSpecError) {
    guard bytes.count <= TaskLimits.bytes else { throw Self.tooLarge(bytes.count) }
    try self.init(TaskFields(parsing: bytes), defaults: defaults)
  }

  package init(_ value: JSONValue, defaults: TaskFields? = nil) throws(TaskSpecError) {
    guard value.bytes.count <= TaskLimits.bytes else { throw Self.tooLarge(value.bytes.count) }
    try self.init(TaskFields(value), defaults: defaults)
  }

  /// A task that is known by its traits alone, as simulated ones are.
  package init(
    _ traits: TaskTraits, attempts: Int, isRepeatable: Bool, followsType: Bool, id: JSONValue? = nil,
    once: OnceKey? = nil
  ) {
    (self.traits, self.attempts, self.isRepeatable, self.followsType) = (traits, attempts, isRepeatable, followsType)
    (type, limit, priority) = (traits.constraint.type, traits.limit, Int(traits.priority))
    (key, hasEcho, forbidsHedging, concernsCoordinator) = (nil, false, false, false)
    (self.id, self.once) = (id, once)
    bytes = JSONValue.object { $0.member("task", traits.constraint.type) }.bytes
  }

  private init(_ fields: borrowing TaskFields, defaults: TaskFields?) throws(TaskSpecError) {
    guard let type = fields.task ?? defaults?.task else {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["task"]), "task is missing: the name of a task type, such as \"http\"")
    }
    guard defaults?.once == nil else {
      throw TaskSpecError(at: JSONPointer(tokens: ["once"]), "once cannot be a default; give each task its own")
    }
    once = fields.once
    let args = TaskDefaults.args(fields.args, over: defaults?.args)
    let key = fields.key ?? defaults?.key
    self.type = type
    id = fields.id ?? defaults?.id
    limit = fields.limit ?? defaults?.limit
    attempts = fields.attempts ?? defaults?.attempts ?? 1
    priority = fields.priority ?? defaults?.priority ?? 0
    let outline = FetchOutline(type: type, args: args)
    let repeatable =
      fields.isRepeatable ?? defaults?.isRepeatable ?? outline?.isRepeatable
      ?? Self.isRepeatable(type: type, args: args)
    (isRepeatable, followsType) = (repeatable ?? false, repeatable == nil)
    if limit != nil, key == nil {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["limit"]),
        "a limit needs a key, which groups the tasks that share it; \"@host\" uses the URL's host")
    }
    if key == "@host" {
      guard let host = FetchKind.host(type: type, args: args) else {
        throw TaskSpecError(at: JSONPointer(tokens: ["key"]), "\"@host\" needs a task with a URL, such as args.url")
      }
      self.key = host
    } else {
      self.key = key
    }
    hasEcho = id != nil || fields.meta != nil || defaults?.meta != nil
    let startAt = fields.startAt ?? defaults?.startAt
    let usesJobFeatures = startAt != nil || args.map { Secrets.areUsed(in: $0.bytes) } ?? false
    let tags = NodeTag.adding(
      version: max(outline?.version ?? 1, usesJobFeatures ? MessageVersion.jobs : 1), stores: outline?.stores ?? [],
      readStores: outline?.readStores ?? [], to: fields.tags ?? defaults?.tags ?? [])
    forbidsHedging = outline?.forbidsHedging ?? false
    traits = TaskTraits(
      NodeConstraint(type: type, tags: tags), priority: priority,
      key: self.key.map { TaskKey($0.utf8) }, limit: limit, host: outline?.url.flatMap(HostAddress.init),
      delay: Self.milliseconds(fields.delaySeconds ?? defaults?.delaySeconds),
      deadline: Self.milliseconds(fields.deadlineSeconds ?? defaults?.deadlineSeconds), startAt: startAt)
    guard traits.deadline == 0 || traits.deadline > traits.delay else {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["deadline_s"]),
        "the task would expire before it starts: deadline_s must be greater than delay_s")
    }
    concernsCoordinator = fields.concernsCoordinator || defaults?.concernsCoordinator ?? false
    bytes = TaskDefaults.bytes(of: fields, args: args, over: defaults)
    guard bytes.count <= TaskLimits.bytes else { throw Self.tooLarge(bytes.count) }
  }

  /// What people call that which it turns to: its host, or else its key.
  package var destinationName: String? {
    FetchKind.host(type: type, args: JSONValue(trusted: bytes)["args"]) ?? key
  }

  /// The task as nodes get it: what only its coordinator heeds, those of the first release would refuse.
  package static func forNodes(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    JSONValue.object { writer in
      JSONValue(trusted: bytes).forEachMember { key, value in
        guard TaskField(key)?.isForCoordinator != true, !value.isNull || key == "args" else { return }
        writer.key(key.string)
        writer.value(value)
      }
    }.bytes
  }

  private static func milliseconds(_ seconds: Double?) -> UInt32 { UInt32(((seconds ?? 0) * 1_000).rounded()) }

  private static func tooLarge(_ count: Int) -> TaskSpecError {
    TaskSpecError(
      .tooLarge, at: JSONPointer(),
      "a task must be at most \(TaskLimits.bytes) bytes (1 MiB), but this one has \(count); "
        + "pass a reference to the data instead")
  }
}

extension TaskTable {
  package mutating func append(_ spec: TaskSpec) {
    append(spec.traits, attempts: spec.attempts, repeatable: spec.isRepeatable, followsType: spec.followsType)
    if spec.forbidsHedging { forbidHedging(count - 1) }
  }
}
