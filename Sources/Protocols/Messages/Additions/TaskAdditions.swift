package import JSON

/// The child tasks and shared context that a successful task adds to its batch: the `add` member of its result line. A
/// child task is a follow-up task, such as one for each link that a crawl finds on a page. The context is a JSON value
/// that all later tasks of the batch receive, such as the crawl's robots.txt rules.
///
/// The additions are committed atomically with the result, and the coordinator's journal stores the same JSON.
///
/// This is a class so that it costs only one pointer in the many results that have no additions.
package final class TaskAdditions: Sendable {
  /// Tasks that the parent task found but chose not to add, all for the same reason.
  ///
  /// The batch counts skipped tasks by reason. A key counts at most once for each reason, and does not count if the
  /// batch accepts a task with that key.
  package struct Skipped: Sendable {
    /// The reason for skipping the tasks, such as `robots`.
    package let reason: String
    /// The deduplication keys of the skipped tasks.
    package let keys: [OnceKey]

    package init(reason: String, keys: [OnceKey]) {
      self.reason = reason
      self.keys = keys
    }
  }

  /// The maximum number of children and skipped keys combined. A sitemap holds up to 50,000 URLs.
  package static let maxCount = 100_000
  /// The maximum combined size of the children's JSON.
  package static let maxBytes = 32 << 20
  package static let maxContextBytes = 1 << 20
  /// The maximum number of distinct skip reasons that a batch counts, and also the maximum length of a reason in bytes.
  package static let reasonLimit = 32

  package let children: [ChildTask]
  package let skipped: [Skipped]
  /// A replacement for the batch's `BatchContext`, applied before any of the children runs.
  package let context: JSONValue?
  /// An object whose members are merged into the batch's context before any of the children runs. Unlike `context`, it
  /// preserves members that other results have set in the meantime. The batch ignores the object if the merged context
  /// would exceed its size limit.
  package let contextMembers: JSONValue?
  /// Whether the children wait until all earlier tasks of the batch have finished. A crawl then proceeds level by
  /// level, so it first discovers each page through the shortest chain of links.
  package let isBreadthFirst: Bool
  /// The approximate size of the additions as JSON.
  package let byteCount: Int

  package init(
    children: [ChildTask], skipped: [Skipped] = [], context: JSONValue? = nil, contextMembers: JSONValue? = nil,
    isBreadthFirst: Bool = false
  ) {
    self.children = children
    self.skipped = skipped
    self.context = context
    self.isBreadthFirst = isBreadthFirst
    self.contextMembers = contextMembers
    // The estimate allows 20 bytes for each skipped key, and 52 for the JSON that wraps each child.
    let otherBytes = skipped.reduce((context?.bytes.count ?? 0) + (contextMembers?.bytes.count ?? 0)) {
      $0 + $1.keys.count * 20
    }
    byteCount = children.reduce(otherBytes) { $0 + $1.json.bytes.count + 52 }
  }

  package var count: Int { skipped.reduce(children.count) { $0 + $1.keys.count } }
  package var isEmpty: Bool { count == 0 && context == nil && contextMembers == nil }

  /// Returns nil if the JSON is malformed, or exceeds `maxCount`, `maxContextBytes` or `reasonLimit`.
  package convenience init?(json: JSONValue) {
    guard json.kind == .object else { return nil }
    var children = [ChildTask]()
    var skipped = [Skipped]()
    var context: JSONValue? = nil
    var members: JSONValue? = nil
    var isBreadthFirst: Bool = false
    var isValid: Bool = true
    json.forEachMember { key, value in
      switch key {
      case "tasks":
        value.forEachElement { if let child = ChildTask(json: $0) { children.append(child) } else { isValid = false } }
      case "skipped":
        value.forEachMember { reason, list in
          let keys = list.elements?.compactMap(OnceKey.init(json:)) ?? []
          skipped.append(Skipped(reason: reason.string, keys: keys))
        }
      case "context": context = value
      case "context_members": members = value
      case "breadth_first": isBreadthFirst = value.bool == true
      default: break
      }
    }
    self.init(
      children: children, skipped: skipped, context: context, contextMembers: members, isBreadthFirst: isBreadthFirst)
    guard isValid, count <= Self.maxCount, context?.bytes.count ?? 0 <= Self.maxContextBytes,
      members.map({ $0.kind == .object && $0.bytes.count <= Self.maxContextBytes }) != false,
      skipped.count <= Self.reasonLimit, skipped.allSatisfy({ $0.reason.utf8.count <= Self.reasonLimit })
    else { return nil }
  }

  /// Returns the `isBreadthFirst` flag of JSON produced by `write`. No parsing is needed, because `write` puts the flag
  /// last.
  package static func isBreadthFirst(_ json: ArraySlice<UInt8>) -> Bool {
    let ending = Array(#","breadth_first":true}"#.utf8)
    return json.suffix(ending.count).elementsEqual(ending)
  }

  package func write(into writer: inout JSONWriter) {
    writer.object { additions in
      additions.array("tasks") { list in for child in children { child.write(into: &list) } }
      if !skipped.isEmpty {
        additions.object("skipped") { reasons in
          for group in skipped { reasons.array(group.reason) { for key in group.keys { key.write(into: &$0) } } }
        }
      }
      additions.member("context", ifPresent: context)
      additions.member("context_members", ifPresent: contextMembers)
      if isBreadthFirst { additions.member("breadth_first", true) }
    }
  }
}
