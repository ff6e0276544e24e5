import Clockwork
import Fetch
package import JSON
package import Messages

/// A submitted task: its JSON bytes, which are forwarded to a node, and the few parsed fields that the coordinator
/// needs.
package struct TaskSpec: Sendable {
  private static let hostKey = "@host"

  /// The task as one JSON object. These are the submitter's original bytes if the defaults added nothing.
  package private(set) var bytes: ArraySlice<UInt8>
  package let type: String
  /// The ID that the submitter gave the task, as a JSON string.
  package private(set) var id: JSONValue?
  /// Whether the task has an `id` or `meta` field, which its result must echo.
  package let hasEchoedFields: Bool
  /// Whether two copies of the task must never run at the same time, even if the task is repeatable.
  package let forbidsHedging: Bool
  /// The `key` field as submitted, with `@host` unresolved. Tasks with the same key share a rate limit.
  private let declaredKey: String?
  package let limit: TaskLimit?
  /// A deduplication key. A batch accepts only the first task that has this key.
  package private(set) var once: OnceKey?
  /// The scope that the task inherits from its parent, or from the task that it retries.
  private(set) var scope: OnceScope?
  package let isCrawl: Bool
  package let attempts: Int
  /// Whether the task is safe to run more than once.
  package let isRepeatable: Bool
  /// Whether repeatability depends on the task's type, because the submitter did not specify it and only nodes know the
  /// type.
  package let followsType: Bool
  package let priority: Int
  /// The properties that affect scheduling, such as the required type of node, the host, the key and the delay.
  package private(set) var traits: TaskTraits
  /// Whether `bytes` contains coordinator-only members, which `forNodes` removes.
  package let hasCoordinatorFields: Bool

  /// Parses and validates one task. Fields that the task omits are taken from `defaults`.
  package init(parsing bytes: ArraySlice<UInt8>, defaults: TaskFields? = nil) throws(TaskSpecError) {
    guard bytes.count <= TaskLimits.maxBytes else { throw Self.tooLarge(bytes.count) }
    try self.init(TaskFields(parsing: bytes), defaults: defaults)
  }

  package init(_ value: JSONValue, defaults: TaskFields? = nil) throws(TaskSpecError) {
    guard value.bytes.count <= TaskLimits.maxBytes else { throw Self.tooLarge(value.bytes.count) }
    try self.init(TaskFields(value), defaults: defaults)
  }

  /// Creates a task from its scheduling properties alone, without arguments, as the simulation does.
  package init(
    _ traits: TaskTraits, attempts: Int, isRepeatable: Bool, followsType: Bool, id: JSONValue? = nil,
    once: OnceKey? = nil
  ) {
    self.traits = traits
    self.attempts = attempts
    self.isRepeatable = isRepeatable
    self.followsType = followsType
    type = traits.constraint.type
    limit = traits.limit
    priority = Int(traits.priority)
    declaredKey = nil
    hasEchoedFields = false
    isCrawl = false
    forbidsHedging = false
    hasCoordinatorFields = false
    self.id = id
    self.once = once
    bytes = JSONValue.object { $0.member("task", traits.constraint.type) }.bytes
  }

  /// Applies the defaults, validates the fields, and derives `traits`. Both parsing initializers end here.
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
    declaredKey = fields.key
    self.type = type
    id = fields.id
    limit = fields.limit
    attempts = fields.attempts ?? 1
    priority = fields.priority ?? 0
    // For an `http` or `flow` task, the outline holds the facts about its requests that affect scheduling.
    let outline = FetchOutline(type: type, args: args)
    let repeatable =
      fields.isRepeatable ?? outline?.isRepeatable
      ?? Self.isRepeatable(type: type, args: args)
    isRepeatable = repeatable ?? false
    followsType = repeatable == nil
    if limit != nil, declaredKey == nil {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["limit"]),
        "a limit needs a key, which groups the tasks that share it; \"@host\" uses the URL's host")
    }
    let host = outline?.url.flatMap(HostAddress.init)
    // `@host` resolves to the hash of the URL's host name. Any other key is hashed as it is.
    let key =
      declaredKey == Self.hostKey
      ? host?.key ?? FetchKind.host(type: type, args: args).map { TaskKey($0.utf8) }
      : declaredKey.map { TaskKey($0.utf8) }
    if declaredKey != nil, key == nil {
      throw TaskSpecError(at: JSONPointer(tokens: ["key"]), "\"@host\" needs a task with a URL, such as args.url")
    }
    hasEchoedFields = id != nil || fields.meta != nil
    let tags = NodeTag.adding(
      stores: outline?.stores ?? [], readStores: outline?.readStores ?? [], to: fields.tags ?? [])
    forbidsHedging = outline?.forbidsHedging ?? false
    isCrawl = outline?.isCrawl ?? false
    traits = TaskTraits(
      NodeConstraint(type: type, tags: tags), priority: priority,
      key: key, limit: limit, host: host,
      delay: Self.milliseconds(fields.delaySeconds),
      deadline: Self.milliseconds(fields.deadlineSeconds), startAt: fields.startAt)
    guard traits.deadline == 0 || traits.deadline > traits.delay else {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["deadline_s"]),
        "the task would expire before it starts: deadline_s must be greater than delay_s")
    }
    hasCoordinatorFields = fields.hasCoordinatorFields
    guard bytes.count <= TaskLimits.maxBytes else { throw Self.tooLarge(bytes.count) }
  }

  /// A fast path for inputs whose lines differ only in URL and id. Turns this parsed task into the task on `line`
  /// without parsing that line in full. `variant` holds the line's URL and id.
  ///
  /// - Returns: false if the variant's URL has no host, in which case the caller must parse the line.
  @inline(__always)
  mutating func applyVariant(_ variant: URLVariants.Variant, of line: ArraySlice<UInt8>) -> Bool {
    bytes = line
    id = variant.id
    // A variant with `pathStart` differs only from the URL's path on, so its host is unchanged.
    if variant.pathStart != nil { return true }
    guard let host = HostAddress(url: variant.url) else { return false }
    traits.host = host
    if declaredKey == Self.hostKey { traits.key = host.key }
    return true
  }

  /// Returns the task as a member of `scope`, if that is not nil.
  package consuming func joining(_ scope: OnceScope?) -> TaskSpec {
    self.scope = scope
    once = once?.qualified(by: scope)
    return self
  }

  /// A display name for the task's destination: its host, or else its key.
  package var destinationName: String? {
    FetchKind.host(type: type, args: JSONValue(trusted: bytes)["args"]) ?? declaredKey
  }

  /// The task's key, with `@host` replaced by the host name.
  package var key: String? { declaredKey == Self.hostKey ? destinationName : declaredKey }

  /// Returns the JSON to send to nodes. Coordinator-only members are removed, because a node would parse them in vain,
  /// and `meta` can be large.
  package static func forNodes(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    JSONValue.object(capacity: bytes.count) { writer in
      var (meta, args): (JSONValue?, JSONValue?)
      JSONValue(trusted: bytes).forEachMember { key, value in
        let field = TaskField(key)
        if field == .meta, !value.isNull { meta = value } else if field == .args { args = value }
        if field?.isForCoordinator != true { writer.member(key, value) }
      }
      // A page of a crawl needs `meta` on the node, for its referrer.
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
