import Clockwork
import Fetch
package import JSON
package import Messages

/// A submitted task: its bytes, which travel to the node as they are, and the few fields that a coordinator needs.
package struct TaskSpec: Sendable {
  private static let hostKey = "@host"

  /// One JSON object: the submitter's own bytes where the defaults added nothing to them.
  package private(set) var bytes: ArraySlice<UInt8>
  package let type: String
  /// The submitter's name for it, a JSON string.
  package private(set) var id: JSONValue?
  /// Whether its result repeats an `id` or a `meta`.
  package let hasEcho: Bool
  /// Whether a second copy must never run at the same time, even if it is repeatable.
  package let forbidsHedging: Bool
  private let writtenKey: String?
  package let limit: TaskLimit?
  /// A batch takes only the first task with this key.
  package let once: OnceKey?
  package let attempts: Int
  package let isRepeatable: Bool
  /// Its submitter has not said whether it is, and its type is one that nodes know alone.
  package let followsType: Bool
  package let priority: Int
  package private(set) var traits: TaskTraits
  /// Whether `bytes` have members that `forNodes` leaves out.
  package let concernsCoordinator: Bool

  /// Reads and checks one task; what `defaults` holds counts where the task says nothing.
  package init(parsing bytes: ArraySlice<UInt8>, defaults: TaskFields? = nil) throws(TaskSpecError) {
    guard bytes.count <= TaskLimits.maxBytes else { throw Self.tooLarge(bytes.count) }
    try self.init(TaskFields(parsing: bytes), defaults: defaults)
  }

  package init(_ value: JSONValue, defaults: TaskFields? = nil) throws(TaskSpecError) {
    guard value.bytes.count <= TaskLimits.maxBytes else { throw Self.tooLarge(value.bytes.count) }
    try self.init(TaskFields(value), defaults: defaults)
  }

  /// A task that is known by its traits alone, as simulated ones are.
  package init(
    _ traits: TaskTraits, attempts: Int, isRepeatable: Bool, followsType: Bool, id: JSONValue? = nil,
    once: OnceKey? = nil
  ) {
    (self.traits, self.attempts, self.isRepeatable, self.followsType) = (traits, attempts, isRepeatable, followsType)
    (type, limit, priority) = (traits.constraint.type, traits.limit, Int(traits.priority))
    (writtenKey, hasEcho, forbidsHedging, concernsCoordinator) = (nil, false, false, false)
    (self.id, self.once) = (id, once)
    bytes = JSONValue.object { $0.member("task", traits.constraint.type) }.bytes
  }

  private init(_ fields: consuming TaskFields, defaults: TaskFields?) throws(TaskSpecError) {
    var args = fields.args
    if let defaults {
      guard defaults.once == nil else {
        throw TaskSpecError(at: JSONPointer(tokens: ["once"]), "once cannot be a default; give each task its own")
      }
      args = TaskDefaults.args(args, over: defaults.args)
      bytes = TaskDefaults.bytes(of: copy fields, args: args, over: defaults)
      fields.inherit(from: defaults)
    } else {
      bytes = TaskDefaults.onOneLine(fields.source)
    }
    guard let type = fields.task else {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["task"]), "task is missing: the name of a task type, such as \"http\"")
    }
    once = fields.once
    writtenKey = fields.key
    self.type = type
    id = fields.id
    limit = fields.limit
    attempts = fields.attempts ?? 1
    priority = fields.priority ?? 0
    let outline = FetchOutline(type: type, args: args)
    let repeatable =
      fields.isRepeatable ?? outline?.isRepeatable
      ?? Self.isRepeatable(type: type, args: args)
    (isRepeatable, followsType) = (repeatable ?? false, repeatable == nil)
    if limit != nil, writtenKey == nil {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["limit"]),
        "a limit needs a key, which groups the tasks that share it; \"@host\" uses the URL's host")
    }
    let host = outline?.url.flatMap(HostAddress.init)
    let key =
      writtenKey == Self.hostKey
      ? host?.key ?? FetchKind.host(type: type, args: args).map { TaskKey($0.utf8) }
      : writtenKey.map { TaskKey($0.utf8) }
    if writtenKey != nil, key == nil {
      throw TaskSpecError(at: JSONPointer(tokens: ["key"]), "\"@host\" needs a task with a URL, such as args.url")
    }
    hasEcho = id != nil || fields.meta != nil
    let startAt = fields.startAt
    let usesJobFeatures = startAt != nil || args.map { Secrets.areUsed(in: $0.bytes) } ?? false
    let tags = NodeTag.adding(
      version: max(outline?.version ?? 1, usesJobFeatures ? MessageVersion.jobs : 1), stores: outline?.stores ?? [],
      readStores: outline?.readStores ?? [], to: fields.tags ?? [])
    forbidsHedging = outline?.forbidsHedging ?? false
    traits = TaskTraits(
      NodeConstraint(type: type, tags: tags), priority: priority,
      key: key, limit: limit, host: host,
      delay: Self.milliseconds(fields.delaySeconds),
      deadline: Self.milliseconds(fields.deadlineSeconds), startAt: startAt)
    guard traits.deadline == 0 || traits.deadline > traits.delay else {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["deadline_s"]),
        "the task would expire before it starts: deadline_s must be greater than delay_s")
    }
    concernsCoordinator = fields.hasCoordinatorFields
    guard bytes.count <= TaskLimits.maxBytes else { throw Self.tooLarge(bytes.count) }
  }

  /// Takes the URL and id of a line that `URLVariants` has matched against this task.
  ///
  /// - Returns: false if the variant has no host, and must be parsed.
  @inline(__always)
  mutating func become(_ variant: URLVariants.Variant, of line: ArraySlice<UInt8>) -> Bool {
    (bytes, id) = (line, variant.id)
    if variant.pathStart != nil { return true }
    guard let host = HostAddress(url: variant.url) else { return false }
    traits.host = host
    if writtenKey == Self.hostKey { traits.key = host.key }
    return true
  }

  /// What people call that which it turns to: its host, or else its key.
  package var destinationName: String? {
    FetchKind.host(type: type, args: JSONValue(trusted: bytes)["args"]) ?? writtenKey
  }

  /// With `@host` resolved.
  package var key: String? { writtenKey == Self.hostKey ? destinationName : writtenKey }

  /// The task as nodes get it: what only its coordinator heeds, those of the first release would refuse.
  package static func forNodes(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    JSONValue.object(capacity: bytes.count) { writer in
      var (meta, args): (JSONValue?, JSONValue?)
      JSONValue(trusted: bytes).forEachMember { key, value in
        let field = TaskField(key)
        if field == .meta, !value.isNull { meta = value } else if field == .args { args = value }
        if field?.isForCoordinator != true, !value.isNull || field == .args { writer.member(key, value) }
      }
      if let meta, let args, FetchOutline.readsMeta(args) { writer.member("meta", meta) }
    }.bytes
  }

  private static func milliseconds(_ seconds: Double?) -> UInt32 { UInt32(((seconds ?? 0) * 1_000).rounded()) }

  private static func tooLarge(_ count: Int) -> TaskSpecError {
    TaskSpecError(
      .tooLarge, at: JSONPointer(),
      "a task must be at most \(TaskLimits.maxBytes) bytes (1 MiB), but this one has \(count); "
        + "pass a reference to the data instead")
  }
}

extension TaskTable {
  package mutating func append(_ spec: TaskSpec) {
    append(spec.traits, attempts: spec.attempts, repeatable: spec.isRepeatable, followsType: spec.followsType)
    if spec.forbidsHedging { forbidHedging(count - 1) }
  }
}
