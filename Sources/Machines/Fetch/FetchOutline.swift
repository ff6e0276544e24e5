import Crawl
import Flow
import HTTP
package import JSON
import Messages
import Substitution

/// What a coordinator needs to know of an `http` or `flow` task. It takes one pass and validates nothing.
package struct FetchOutline {
  /// That of the first request, as JSON.
  package private(set) var url: JSONValue?
  /// Whether all its methods are idempotent (RFC 9110, section 9.2.2).
  package private(set) var isRepeatable = true
  /// A POST or PATCH may be paid for twice, and a download or an upload would be made twice.
  package private(set) var forbidsHedging = false
  /// The lowest `MessageVersion` of a node that can run it.
  package private(set) var version = 1
  /// The stores that its node must have.
  package private(set) var stores: [String] = []
  package private(set) var readStores: [String] = []

  /// Nil for any other type.
  package init?(type: String, args: JSONValue?) {
    switch FetchKind(type: type) {
    case nil: return nil
    case .http: if let args { read(request: args) }
    case .flow:
      let flow = FlowOutline(args)
      let overrides = args?[FlowOverrides.name]
      for request in flow.requests { read(request: request) }
      if let overrides { read(request: overrides) }
      (url, isRepeatable) = (flow.firstURL.map(JSONValue.string), flow.isRepeatable)
      forbidsHedging = forbidsHedging || flow.forbidsHedging
      if flow.hasTimedStep { require(MessageVersion.jobs) }
      if flow.usesScraping { require(MessageVersion.scraping) }
      for selector in flow.selectors { require(NodeFeature.version(forSelector: selector)) }
      if overrides != nil || flow.requests.contains(where: { $0["save"] != nil }) { require(MessageVersion.pipeline) }
      if let args, TextFunction.raw.isUsed(in: args.bytes) { require(MessageVersion.pipeline) }
    }
  }

  /// Whether the task is a page of a crawl, whose node needs `meta.referrer`. No node that refuses `meta` gets one.
  package static func readsMeta(_ args: JSONValue) -> Bool { args["crawl"].map(CrawlStep.revision) ?? .first != .first }

  private mutating func require(_ needed: Int) { version = max(version, needed) }

  private static func add(storeOf argument: JSONValue, to stores: inout [String]) {
    let store = argument["store"]?.string.map { String($0.prefix(TaskLimits.maxNameBytes)) }
    if let store, !stores.contains(store), stores.count < FetchLimits.stores { stores.append(store) }
  }

  private mutating func read(storedFile: JSONValue) {
    forbidsHedging = forbidsHedging || !storedFile.isNull
    Self.add(storeOf: storedFile, to: &readStores)
  }

  private mutating func read(request: JSONValue) {
    request.forEachMember { key, value in
      guard let argument = FetchArgument(key) else { return }
      if let feature = argument.feature { require(feature.version(for: value, in: request)) }
      switch argument {
      case .url: url = value
      case .method where !value.isNull:
        let method = value.string?.uppercased() ?? ""
        isRepeatable = HTTPMethod.isIdempotent(method)
        forbidsHedging = forbidsHedging || method == "POST" || method == "PATCH"
      case .bodyFile: read(storedFile: value)
      case .files: value.forEachElement { if let file = $0["file"] { read(storedFile: file) } }
      case .save:
        forbidsHedging = true
        Self.add(storeOf: value, to: &stores)
      case .cache: Self.add(storeOf: value, to: &stores)
      default: break
      }
    }
  }
}
