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
      if overrides != nil || flow.requests.contains(where: { $0["save"] != nil }) { require(MessageVersion.pipeline) }
      if let args, TextFunction.raw.isUsed(in: args.bytes) { require(MessageVersion.pipeline) }
    }
  }

  private mutating func require(_ needed: Int) { version = max(version, needed) }

  private static func add(storeOf argument: JSONValue, to stores: inout [String]) {
    let store = argument["store"]?.string.map { String($0.prefix(TaskLimits.nameBytes)) }
    if let store, !stores.contains(store), stores.count < FetchLimits.stores { stores.append(store) }
  }

  private mutating func read(storedFile: JSONValue) {
    require(MessageVersion.pipeline)
    forbidsHedging = forbidsHedging || !storedFile.isNull
    Self.add(storeOf: storedFile, to: &readStores)
  }

  private mutating func read(request: JSONValue) {
    var (saves, readsBody) = (false, false)
    request.forEachMember { key, value in
      switch key {
      case "url": url = value
      case "method" where !value.isNull:
        let method = value.string?.uppercased() ?? ""
        isRepeatable = HTTPMethod.isIdempotent(method)
        forbidsHedging = forbidsHedging || method == "POST" || method == "PATCH"
      case "auth" where value["oauth2"] != nil:
        require(value["oauth2"]?["params"] == nil ? MessageVersion.jobs : MessageVersion.pipeline)
      case "ignore_checks", "ok_if": require(MessageVersion.checks)
      case "want": value.forEachElement { if $0.isString("html") { require(MessageVersion.checks) } }
      case "body_file": read(storedFile: value)
      case "files":
        value.forEachElement { if UploadedFile.needsPipeline($0) { read(storedFile: $0["file"] ?? .null) } }
      case "extract", "next":
        readsBody = readsBody || !value.isNull
        let isExtended = key == "next" && (value["total"] != nil || value["while"]?.string?.hasPrefix("!") == true)
        require(isExtended ? MessageVersion.pipeline : MessageVersion.scraping)
      case "crawl" where CrawlStep.namesRevision(value) || (value["include"] ?? value["list_links"]) != nil:
        require(MessageVersion.crawlRevision)
      case "crawl":
        // An older node would follow action links.
        let isGuarded =
          value["follow_actions"] != nil || CrawlCredentials.are(in: request) || Secrets.areUsed(in: request.bytes)
        require(isGuarded && !value.isNull ? MessageVersion.pipeline : MessageVersion.scraping)
      case "save":
        (saves, forbidsHedging) = (!value.isNull, true)
        let isBasic = (value["keep_body"] ?? value["sha256"] ?? value["job"]) == nil
        require(isBasic ? MessageVersion.jobs : MessageVersion.pipeline)
        Self.add(storeOf: value, to: &stores)
      default: break
      }
    }
    if saves, readsBody { require(MessageVersion.pipeline) }
  }
}
