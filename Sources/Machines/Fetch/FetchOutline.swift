import Crawl
import Flow
import HTTP
package import JSON
import Messages

/// The facts that a coordinator needs to schedule an `http` task or a `flow` (a task with several steps). They are read
/// in one pass, without validation. A store is a named file location that a node declares.
package struct FetchOutline {
  /// The URL of the first request, as JSON.
  package private(set) var url: JSONValue?
  /// Whether all its methods are idempotent (RFC 9110, section 9.2.2).
  package private(set) var isRepeatable = true
  /// Whether hedging (starting a second attempt while the first is slow) is forbidden. It would send a write, or make
  /// a download or an upload, twice.
  package private(set) var forbidsHedging = false
  /// Whether the task starts a crawl, or is a step of one.
  package private(set) var isCrawl = false
  /// The stores that the task writes to, which its node must have.
  package private(set) var stores: [String] = []
  /// The stores from which the task uploads files.
  package private(set) var readStores: [String] = []

  /// Nil for any other type.
  package init?(type: String, args: JSONValue?) {
    switch FetchKind(type: type) {
    case nil: return nil
    case .http: if let args { read(request: args) }
    case .flow:
      let flow = FlowOutline(args)
      for request in flow.requests { read(request: request) }
      if let overrides = args?[FlowOverrides.name] { read(request: overrides) }
      url = flow.firstURL.map(JSONValue.string)
      isRepeatable = flow.isRepeatable
      forbidsHedging = forbidsHedging || flow.forbidsHedging
    }
  }

  /// Whether the task is a child task of a crawl that uses the second revision of the crawl rules. Its node then needs
  /// `meta.referrer`.
  package static func readsMeta(_ args: JSONValue) -> Bool { args["crawl"].map(CrawlStep.revision) ?? .first != .first }

  /// Adds the argument's `store` to the list. The name and the list are capped, because the arguments are not validated
  /// yet.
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
      switch argument {
      case .url: url = value
      case .method where !value.isNull:
        let method = value.string?.uppercased() ?? ""
        isRepeatable = HTTPMethod.isIdempotent(method)
        forbidsHedging = forbidsHedging || !(method == "GET" || method == "HEAD" || method == "OPTIONS")
      case .bodyFile: read(storedFile: value)
      case .files: value.forEachElement { if let file = $0["file"] { read(storedFile: file) } }
      case .save:
        forbidsHedging = true
        Self.add(storeOf: value, to: &stores)
      case .crawl: isCrawl = !value.isNull
      case .cache: Self.add(storeOf: value, to: &stores)
      default: break
      }
    }
  }
}
