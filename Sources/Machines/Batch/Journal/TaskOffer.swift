import JSON
package import Messages

/// A group of tasks to add to a batch in one step. Either all of them are accepted, apart from duplicates, or none is.
///
/// The tasks come from a client, from the batch's pools (collections of input items that fill in a task template), or
/// from the batch's own results, which can add child tasks. A result can also update the batch's context, a JSON value
/// that all later tasks receive.
package struct TaskOffer: Sendable {
  enum Entry: Sendable {
    /// A task to add. `once` is its deduplication key. `quota` and `siteQuota` limit the number of child tasks in the
    /// batch and per site. If `refusal` is set, the task ends with that error and is never sent.
    case task(TaskSpec, once: OnceKey?, quota: Int?, siteQuota: SiteQuota?, refusal: TaskEnd.Detail?)
    /// The deduplication key of a child task that its parent chose not to add, and the reason.
    case skipped(OnceKey, reason: String)
  }

  private(set) var entries: [Entry] = []
  /// The number of tasks, not counting skipped entries.
  package private(set) var count = 0
  /// Whether any task has an `id` or a `meta`.
  private(set) var hasIDs = false
  /// The smallest `delay_s` among the tasks, in milliseconds.
  private(set) var shortestDelay: UInt32 = 0
  /// The idempotency key of the request, if it has one.
  package var addition: BatchManifest.Addition?
  /// If a client adds the tasks to a queue, the number of their segment. Each of them then starts a `OnceScope`.
  package var queueSegment: Int?
  /// For each task, the pool items that it was built from. Empty if the tasks do not come from pools.
  package var takenItems: [[ItemUse]] = []
  /// For child tasks, the position of the last parent result that this offer covers.
  var cursor: Expansion.Cursor?
  /// A new context that replaces the batch's current context.
  private var context: JSONValue?
  /// JSON objects whose members are merged into the context, in order.
  private var contextMembers: [JSONValue] = []
  /// Uploaded code that the batch's later tasks can refer to.
  package var code: ShippedCode?

  package init(_ tasks: [TaskSpec] = []) {
    entries.reserveCapacity(tasks.count)
    for task in tasks { append(task) }
  }

  package mutating func append(_ task: TaskSpec, refusal: TaskEnd.Detail? = nil) {
    append(task, for: nil, refusal: refusal)
  }

  /// - Parameter child: supplies the quotas, and a `once` key that takes precedence over the task's own key.
  mutating func append(_ task: TaskSpec, for child: ChildTask?, refusal: TaskEnd.Detail? = nil) {
    let once = child?.once?.qualified(by: task.scope) ?? task.once
    entries.append(.task(task, once: once, quota: child?.quota, siteQuota: child?.siteQuota, refusal: refusal))
    shortestDelay = count == 0 ? task.traits.delay : min(shortestDelay, task.traits.delay)
    count += 1
    hasIDs = hasIDs || task.hasEchoedFields
  }

  /// Adds the skipped keys and the context changes from a result's additions, but not its child tasks.
  mutating func appendAllButChildren(of additions: TaskAdditions) {
    for group in additions.skipped { entries += group.keys.map { .skipped($0, reason: group.reason) } }
    if let replacement = additions.context {
      context = replacement
      contextMembers = []
    }
    if let members = additions.contextMembers { contextMembers.append(members) }
  }

  /// The batch's context after this offer, or nil if it stays the same. A merge that could make the context exceed its
  /// size limit is skipped.
  func context(after current: JSONValue?) -> JSONValue? {
    guard !contextMembers.isEmpty, let base = context ?? current, base.kind == .object else { return context }
    var members = base.members?.map { (name: $0.key.string, value: $0.value) } ?? []
    var indexes = Dictionary(members.enumerated().map { ($1.name, $0) }) { $1 }
    var byteCount = base.bytes.count
    for changes in contextMembers where byteCount + changes.bytes.count <= TaskAdditions.maxContextBytes {
      byteCount += changes.bytes.count
      changes.forEachMember { key, value in
        if let index = indexes[key.string] {
          byteCount -= exchange(&members[index].value, with: value).bytes.count
        } else {
          indexes[key.string] = members.count
          members.append((key.string, value))
        }
      }
    }
    return .object(capacity: byteCount) { object in for (name, value) in members { object.member(name, value) } }
  }

  /// Frees the tasks once they are written.
  mutating func removeEntries() { entries = [] }
}
