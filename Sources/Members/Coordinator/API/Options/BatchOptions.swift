import Batch
package import HTTP
package import JSON
package import Messages
import Net

/// The options of a request that creates a batch, or adds to one. The client encodes them, and the coordinator decodes
/// them from the query and the headers, and then from a JSON body, which overrules both. `all` declares each option.
///
/// The client sends no default values, because the stored digest of an idempotency key covers the query.
package struct BatchOptions: Sendable {
  /// The kinds of request that have options.
  enum Request: CaseIterable {
    case batch, queue, retry
    /// More tasks for an open batch or a queue.
    case addition
    /// Items for a pool (a named collection of inputs for tasks).
    case items

    var acceptsDefaults: Bool { self != .retry && self != .items }
  }

  /// Whether the response streams the batch's results.
  var follows = false
  /// Whether more tasks may be added later. An open batch may start empty.
  package var isOpen = false
  package var name: String?
  /// The name of a batch that has no other. Unlike `name`, it may change when a request is repeated with its
  /// idempotency key.
  package var defaultName: String?
  var callbackURL: String?
  /// The name of the pool that receives the values of the batch's results.
  package var resultsTo: String?
  /// The batch pauses after this many consecutive responses that deny access. 0 disables the pause.
  package var stopAfter: Int?
  /// The ID of the batch whose deduplication keys, shared context and uploaded code the new batch copies.
  package var inherit: String?
  /// Whether the body also says which tasks of earlier batches the new tasks retry.
  package var hasRetryLinks = false
  /// How many tasks may use one pool item at the same time.
  package var reuse: Int?
  /// Named credentials that the tasks refer to. In their header, they may change when a request is repeated.
  package var secrets = Secrets()
  /// The fields that apply to each task that lacks them.
  var defaults: TaskFields?
  /// The `limit` of each host, which a client sends as task defaults.
  package var hostLimit: JSONValue?

  static let all: [BatchOption] = [
    BatchOption("follow", \.follows, query: [.batch]),
    BatchOption("open", \.isOpen, query: [.batch], body: [.batch, .queue]),
    BatchOption("name", \.name, query: [.batch, .retry], body: [.batch, .queue], check: checked(name:)),
    BatchOption("default name", \.defaultName, header: "Ignareo-Default-Name", check: checked(name:)),
    BatchOption("callback_url", \.callbackURL, query: [.batch], body: [.batch], check: checked(callbackURL:)),
    BatchOption("results_to", \.resultsTo, query: [.batch], body: [.batch], check: checked(resultsTo:)),
    BatchOption(
      "stop_after", \.stopAfter, in: BatchChange.stopAfterRange, query: [.batch, .queue], body: [.batch, .queue]),
    BatchOption("inherit", \.inherit, query: [.batch, .retry]),
    BatchOption("retries", \.hasRetryLinks, query: [.batch]),
    BatchOption("reuse", \.reuse, in: PoolLimits.reuseRange, query: [.items]),
    BatchOption(
      name: "secrets", kind: .object, body: [.batch, .queue, .retry], header: Secrets.header,
      decode: { options, json throws(Problem) in options.secrets = try checked(secrets: json, over: options.secrets) },
      encode: { $0.secrets.isEmpty ? nil : $0.secrets.json }),
    BatchOption(
      name: "defaults", kind: .object, body: [.batch, .queue, .addition],
      decode: { options, json throws(Problem) in options.defaults = try checked(defaults: json, over: options.defaults)
      },
      encode: { $0.defaults?.source }),
  ]

  static func names(inQueryOf request: Request) -> [String] {
    all.filter { $0.query.contains(request) }.map(\.name) + (request.acceptsDefaults ? TaskFields.defaultable : [])
  }

  static func names(inBodyOf request: Request) -> [String] { all.filter { $0.body.contains(request) }.map(\.name) }

  package init() {}

  // MARK: Decoding

  init(of request: Request, _ query: Query, _ headers: HTTPHeaders) throws(Problem) {
    for option in Self.all where option.query.contains(request) {
      if let value = try option.value(in: RequestQuery(query)) { try option.decode(&self, value) }
    }
    if request.acceptsDefaults { defaults = try Self.defaults(in: query) }
    for option in Self.all where request != .items {
      if let value = try option.value(in: headers) { try option.decode(&self, value) }
    }
  }

  /// Overrules an option with a member of a JSON body. A null value is the same as no member.
  ///
  /// - Returns: false if the request has no such option.
  mutating func decode(_ key: JSONKey, _ value: JSONValue, of request: Request) throws(Problem) -> Bool {
    // A queue's body is that of an open batch, which may have null for an option that queues lack.
    let request = request == .queue && value.isNull ? .batch : request
    guard let option = Self.all.first(where: { $0.body.contains(request) && $0.name == key.truncated }) else {
      return false
    }
    if !value.isNull { try option.decode(&self, value) }
    return true
  }

  private static func defaults(in query: Query) throws(Problem) -> TaskFields? {
    let members = try query.items.filter { TaskFields.defaultable.contains($0.name) }.map { item throws(Problem) in
      // String fields are taken literally, and all others are JSON.
      if ["task", "id", "key", "start_at"].contains(item.name) { return (item.name, JSONValue.string(item.value)) }
      guard let value = try? JSONValue.parse(item.value) else { throw .badParameter(item.name, item.value, "JSON") }
      return (item.name, value)
    }
    guard !members.isEmpty else { return nil }
    do { return try TaskFields(.object { for (name, value) in members { $0.member(name, value) } }) } catch {
      throw .badRequest("The default ?\(error.pointer.tokens.first ?? "")= in the query: \(error.detail).")
    }
  }

  // MARK: Encoding

  /// Returns `path`, which may have a query already, with the options that are query parameters.
  package func appended(to path: String) -> String {
    var items = Self.all.filter { !$0.query.isEmpty }.compactMap { option in
      option.text(in: self).map { Query.Item(name: option.name, value: $0) }
    }
    limitDefaults?.forEachMember { items.append(Query.Item(name: $0.string, value: $1.string ?? $1.text)) }
    return items.isEmpty ? path : path + (path.contains("?") ? "&" : "?") + Query(items: items).encoded
  }

  package func addHeaders(to headers: inout HTTPHeaders) {
    for option in Self.all {
      if let header = option.header, let text = option.text(in: self) {
        headers[header] = PercentEncoding.encoded(text)
      }
    }
  }

  package func addMembers(to body: inout JSONWriter) {
    for option in Self.all where !option.body.isEmpty { body.member(option.name, ifPresent: option.encode(self)) }
  }

  /// Returns a JSON submission with these options, for a request without a query. The submission overrules them.
  package func applied(to submission: JSONValue) -> JSONValue {
    var options = JSONValue.object { addMembers(to: &$0) }
    if let limitDefaults { options = options.setting("defaults", to: limitDefaults) }
    return (options.members ?? []).reduce(submission) { submission, option in
      let name = option.key.string
      guard let given = submission[name], !given.isNull else { return submission.setting(name, to: option.value) }
      guard let members = given.members else { return submission }
      return submission.setting(name, to: members.reduce(option.value) { $0.setting($1.key.string, to: $1.value) })
    }
  }

  private var limitDefaults: JSONValue? {
    hostLimit.map { limit in
      .object {
        // The rate-limit key "@host" applies the limit to each host separately.
        $0.member("key", "@host")
        $0.member("limit", limit)
      }
    }
  }

  // MARK: Validation

  /// Parses secrets and merges them into `older`.
  static func checked(secrets json: JSONValue, over older: Secrets = Secrets()) throws(Problem) -> Secrets {
    do { return try older.merging(Secrets(json: json)) } catch {
      throw .badRequest("\(error.message).", pointer: "/secrets")
    }
  }

  private static func checked(defaults json: JSONValue, over older: TaskFields?) throws(Problem) -> TaskFields {
    // The defaults are merged into every task, so the size limit of a task applies to them too.
    try SubmissionDocument.checkSize(of: json, "the defaults object", at: "/defaults")
    let defaults: TaskFields
    do { defaults = try TaskFields(json) } catch {
      let error = error.prefixed(JSONPointer(tokens: ["defaults"]))
      throw .badRequest("\(error.pointer): \(error.detail)", pointer: error.pointer.description)
    }
    do { return try defaults.over(older) } catch { throw .badRequest(error.detail, pointer: "/defaults") }
  }

  private static func checked(name: String) throws(Problem) -> String {
    guard !name.isEmpty, name.utf8.count <= CoordinatorLimits.maxBatchNameBytes else {
      throw .badRequest("A batch name must be 1 to \(CoordinatorLimits.maxBatchNameBytes) bytes.", pointer: "/name")
    }
    return name
  }

  private static func checked(resultsTo name: String) throws(Problem) -> String {
    guard PoolName.isValid(name) else {
      throw .badRequest("results_to must name a pool: \(PoolName.rule).", pointer: "/results_to")
    }
    return name
  }

  static func checked(callbackURL url: String) throws(Problem) -> String {
    guard url.utf8.count <= CoordinatorLimits.maxCallbackURLBytes else {
      throw .badRequest(
        "callback_url must be at most \(CoordinatorLimits.maxCallbackURLBytes) bytes.", pointer: "/callback_url")
    }
    do { return try WebURL(url).text } catch {
      throw .badRequest(
        // The message omits the URL, because it may contain a password or a token.
        "callback_url must be a valid http or https URL, such as https://shop.example/ended: \(error.text).",
        pointer: "/callback_url")
    }
  }
}
