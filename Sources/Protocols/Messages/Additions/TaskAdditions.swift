package import JSON

/// What a successful attempt adds to its batch: the member `add` of its result line. It takes effect with that result,
/// or not at all. The journal stores the same JSON.
///
/// A class, so that the many results without additions pay one pointer for them.
package final class TaskAdditions: Sendable {
  /// Tasks that the attempt chose not to add. The batch counts each key once for a reason, unless it takes that task.
  package struct Skipped: Sendable {
    /// Such as `robots`.
    package let reason: String
    package let keys: [OnceKey]

    package init(reason: String, keys: [OnceKey]) { (self.reason, self.keys) = (reason, keys) }
  }

  /// Children and skipped keys together. A sitemap holds up to 50,000 URLs.
  package static let countLimit = 100_000
  /// Of the children's JSON.
  package static let byteLimit = 32 << 20
  package static let contextByteLimit = 1 << 20
  /// How many different reasons a batch counts, and the length of one.
  package static let reasonLimit = 32

  package let children: [ChildTask]
  package let skipped: [Skipped]
  /// Replaces the batch's `BatchContext`, before any of the children runs.
  package let context: JSONValue?
  /// An object whose members are set in the context at the same time. Unlike a replacement, it keeps what other
  /// results have set meanwhile. The batch ignores it if the context would exceed its limit.
  package let contextMembers: JSONValue?
  /// The children wait until all earlier tasks of the batch have ended, so that the shortest path finds each first.
  package let isBreadthFirst: Bool
  /// About the size of its JSON.
  package let byteCount: Int

  package init(
    children: [ChildTask], skipped: [Skipped] = [], context: JSONValue? = nil, contextMembers: JSONValue? = nil,
    isBreadthFirst: Bool = false
  ) {
    (self.children, self.skipped, self.context, self.isBreadthFirst) = (children, skipped, context, isBreadthFirst)
    self.contextMembers = contextMembers
    let otherBytes = skipped.reduce((context?.bytes.count ?? 0) + (contextMembers?.bytes.count ?? 0)) {
      $0 + $1.keys.count * 20
    }
    byteCount = children.reduce(otherBytes) { $0 + $1.json.bytes.count + 52 }
  }

  package var count: Int { skipped.reduce(children.count) { $0 + $1.keys.count } }
  package var isEmpty: Bool { count == 0 && context == nil && contextMembers == nil }

  /// Nil if it is malformed or beyond the limits.
  package convenience init?(json: JSONValue) {
    guard json.kind == .object else { return nil }
    var (children, skipped) = ([ChildTask](), [Skipped]())
    var (context, members, isBreadthFirst, isValid): (JSONValue?, JSONValue?, Bool, Bool) = (nil, nil, false, true)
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
    guard isValid, count <= Self.countLimit, context?.bytes.count ?? 0 <= Self.contextByteLimit,
      members.map({ $0.kind == .object && $0.bytes.count <= Self.contextByteLimit }) != false,
      skipped.count <= Self.reasonLimit, skipped.allSatisfy({ $0.reason.utf8.count <= Self.reasonLimit })
    else { return nil }
  }

  /// Of the JSON that `write` has written, without parsing it.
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
