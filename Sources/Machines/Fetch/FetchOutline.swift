import Crawl
import Flow
import HTTP
package import JSON
import Messages

/// What a coordinator needs to know of an `http` or `flow` task. It takes one pass and validates nothing.
package struct FetchOutline {
  /// That of the first request, as JSON.
  package private(set) var url: JSONValue?
  /// Whether all its methods are idempotent (RFC 9110, section 9.2.2).
  package private(set) var isRepeatable = true
  /// A POST or PATCH may be paid for twice, and a download would be made twice.
  package private(set) var forbidsHedging = false
  /// The lowest `MessageVersion` of a node that can run it.
  package private(set) var version = 1
  /// The stores that its node must have.
  package private(set) var stores: [String] = []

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
      if overrides != nil || flow.requests.contains(where: { $0["save"] != nil }) { require(MessageVersion.pipeline) }
    }
  }

  private mutating func require(_ needed: Int) { version = max(version, needed) }

  private mutating func read(request: JSONValue) {
    var (saves, readsBody) = (false, false)
    request.forEachMember { key, value in
      switch key {
      case "url": url = value
      case "method" where !value.isNull:
        let method = value.string?.uppercased() ?? ""
        isRepeatable = HTTPMethod.isIdempotent(method)
        forbidsHedging = forbidsHedging || method == "POST" || method == "PATCH"
      case "auth" where value["oauth2"] != nil: require(MessageVersion.jobs)
      case "extract", "next":
        readsBody = readsBody || !value.isNull
        require(MessageVersion.scraping)
      case "crawl":
        // An older node would follow action links.
        let isGuarded =
          value["follow_actions"] != nil || CrawlCredentials.are(in: request) || Secrets.areUsed(in: request.bytes)
        require(isGuarded && !value.isNull ? MessageVersion.pipeline : MessageVersion.scraping)
      case "save":
        (saves, forbidsHedging) = (!value.isNull, true)
        require(value["keep_body"] == nil ? MessageVersion.jobs : MessageVersion.pipeline)
        let store = value["store"]?.string.map { String($0.prefix(TaskLimits.nameBytes)) }
        if let store, !stores.contains(store), stores.count < FetchLimits.stores { stores.append(store) }
      default: break
      }
    }
    if saves, readsBody { require(MessageVersion.pipeline) }
  }
}
