import Flow
import JSON
package import Messages

/// What a task's arguments demand of its node and of the scheduler.
///
/// Features of nodes are reserved tags, so that routing, waiting and the journal treat them like a task's `where`.
struct TaskNeeds {
  private var usesJobFeatures: Bool
  private var usesScraping = false
  private var store: String?
  /// A POST or PATCH may be paid for twice, and a download would be made twice.
  private(set) var forbidsHedging = false

  init(type: String, args: JSONValue?, hasStartTime: Bool) {
    usesJobFeatures = hasStartTime || args.map { Secrets.areUsed(in: $0.bytes) } ?? false
    if type == "http" { args.map { read(request: $0) } }
    guard type == "flow" else { return }
    let flow = FlowOutline(args)
    (usesScraping, forbidsHedging) = (flow.usesScraping, flow.forbidsHedging)
    usesJobFeatures = usesJobFeatures || flow.hasTimedStep
    for request in flow.requests { read(request: request) }
  }

  func adding(to tags: [NodeTag]) -> [NodeTag] {
    guard usesJobFeatures || usesScraping else { return tags }
    var tags = tags
    if usesJobFeatures { tags.append(.jobFeatures) }
    if usesScraping { tags.append(.scraping) }
    if let store { tags.append(.store(store)) }
    return tags.sorted { $0.name < $1.name }
  }

  /// The arguments of `http`, or a request of a flow.
  private mutating func read(request: JSONValue) {
    request.forEachMember { key, value in
      switch key {
      case "url": break
      case "method": forbidsHedging = forbidsHedging || ["POST", "PATCH"].contains(value.string?.uppercased())
      case "auth": usesJobFeatures = usesJobFeatures || value["oauth2"] != nil
      case "extract", "crawl", "next": usesScraping = true
      case "save":
        (usesJobFeatures, forbidsHedging) = (true, true)
        store = value["store"]?.string.map { String($0.prefix(TaskLimits.nameBytes)) }
      default: break
      }
    }
  }
}

extension NodeTag {
  static let jobFeatures = NodeTag(name: "@messages:\(MessageVersion.jobs)", value: "")
  static let scraping = NodeTag(name: "@messages:\(MessageVersion.scraping)", value: "")
  private static let storePrefix = "@store:"

  static func store(_ name: String) -> NodeTag { NodeTag(name: storePrefix + name, value: "") }

  /// The reserved tags of a node.
  package static func features(of load: MemberLoad) -> [String: String] {
    var tags = load.stores.map(store)
    if load.version >= MessageVersion.jobs { tags.append(jobFeatures) }
    if load.version >= MessageVersion.scraping { tags.append(scraping) }
    return Dictionary(tags.map { ($0.name, $0.value) }) { $1 }
  }

  /// What to do when no node has this tag; nil unless it is reserved.
  var remedy: String? {
    if self == .jobFeatures { return "no node supports secrets, start times, OAuth 2 or save; upgrade one" }
    if self == .scraping { return "no node supports CSS selectors, or branches, loops and links in flows; upgrade one" }
    guard name.hasPrefix(Self.storePrefix), case let store = name.dropFirst(Self.storePrefix.count) else { return nil }
    return "no node has the store '\(store)'; start one with --store \(store)=DIR"
  }
}
