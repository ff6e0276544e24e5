import JSON
package import Messages

/// Tasks that are offered to a batch together: by a client, by its pools, or by its own results. Either all of them are
/// accepted, apart from duplicates, or none.
package struct TaskOffer: Sendable {
  enum Entry: Sendable {
    /// - Parameter refusal: why it ends without being sent.
    case task(TaskSpec, once: OnceKey?, quota: Int?, siteQuota: SiteQuota?, refusal: TaskEnd.Detail?)
    case skipped(OnceKey, reason: String)
  }

  private(set) var entries: [Entry] = []
  /// Of its tasks.
  package private(set) var count = 0
  /// Whether any of them has an `id` or a `meta`.
  private(set) var hasIDs = false
  /// The least `delay_s` of its tasks, in milliseconds.
  private(set) var shortestDelay: UInt32 = 0
  /// The idempotency key of the request, if it has one.
  package var addition: BatchManifest.Addition?
  /// What each task took from pools; empty for other tasks.
  package var taken: [[ItemUse]] = []
  /// For the children of results, the last of those results.
  var cursor: Expansion.Cursor?
  private var context: JSONValue?
  private var contextMembers: [JSONValue] = []
  /// For the batch's later tasks.
  package var code: ShippedCode?

  package init(_ tasks: [TaskSpec] = []) {
    entries.reserveCapacity(tasks.count)
    for task in tasks { append(task) }
  }

  package mutating func append(_ task: TaskSpec, refusal: TaskEnd.Detail? = nil) {
    append(task, for: nil, refusal: refusal)
  }

  /// - Parameter child: has the quotas, and a `once` key that takes precedence over the task's own.
  mutating func append(_ task: TaskSpec, for child: ChildTask?, refusal: TaskEnd.Detail? = nil) {
    entries.append(
      .task(task, once: child?.once ?? task.once, quota: child?.quota, siteQuota: child?.siteQuota, refusal: refusal))
    shortestDelay = count == 0 ? task.traits.delay : min(shortestDelay, task.traits.delay)
    count += 1
    hasIDs = hasIDs || task.hasEcho
  }

  mutating func appendAllButChildren(of additions: TaskAdditions) {
    for group in additions.skipped { entries += group.keys.map { .skipped($0, reason: group.reason) } }
    if let replacement = additions.context { (context, contextMembers) = (replacement, []) }
    if let members = additions.contextMembers { contextMembers.append(members) }
  }

  /// The batch's context after this offer; nil if it stays the same.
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
