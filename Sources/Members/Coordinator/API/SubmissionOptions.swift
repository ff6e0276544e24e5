import Batch
import HTTP
import JSON
import Messages
import Net

/// The options that a submission carries in its headers and query string, such as the body's format, the batch name,
/// the idempotency key, the callback URL and task defaults.
///
/// The same type serves requests that add tasks, retry a batch, create a queue, or add items to a pool (a named
/// collection of inputs for tasks).
struct SubmissionOptions {
  /// The format of the request body.
  enum BodyFormat: Equatable {
    /// A single JSON document, or NDJSON.
    case document, lines
    /// A file in any format that `ignareo submit` reads. The name's extension selects the format if the content is
    /// ambiguous.
    case file(name: String)
  }

  let format: BodyFormat
  let coding: ContentCoding
  /// Whether the response streams the batch's results (`?follow=`).
  let follows: Bool
  let name: String?
  /// The batch name to use if the submission has none. It comes from a header and is not part of `signature`.
  private(set) var defaultName: String?
  let callbackURL: String?
  /// The name of the pool that receives the values of the batch's results.
  let resultsTo: String?
  /// Whether more tasks may be added to the batch later.
  let isOpen: Bool
  let idempotencyKey: String?
  /// Default task fields from the query string.
  let defaults: TaskFields?
  /// How many tasks may use one pool item at the same time. Nil if the request has no `?reuse=`.
  let reuse: Int?
  /// The batch pauses after this many consecutive responses that deny access. 0 disables the pause.
  private(set) var stopAfter: Int?
  /// The secrets from the request's header. They are not part of `signature`, so a repeated request may carry new
  /// secrets under the same idempotency key.
  private(set) var secrets = Secrets()
  /// The body format and the query in canonical form. It is hashed together with the body, to detect a different
  /// request that reuses an idempotency key.
  var signature: String

  init(_ exchange: HTTPExchange) throws(Problem) {
    let headers = exchange.request.headers
    let coding = try Self.coding(headers)
    try self.init(headers, RequestQuery(exchange), Self.format(headers, acceptsFiles: true), coding)
  }

  /// The options of a request that adds tasks to an open batch or a queue.
  init(ofAddition exchange: HTTPExchange) throws(Problem) {
    try self.init(exchange)
    guard name == nil, callbackURL == nil, resultsTo == nil, !follows, !isOpen else {
      throw .badRequest(
        "?name=, ?callback_url=, ?results_to=, ?open= and ?follow= apply only to POST /batches; this endpoint "
          + "accepts tasks and their defaults.")
    }
  }

  /// The options of a new queue, whose body is optional.
  init(ofQueue exchange: HTTPExchange) throws(Problem) {
    try self.init(exchange.request.headers, RequestQuery(exchange), .document, .identity, ignoring: ["hold"])
  }

  /// - Parameter ignoring: the query parameters that the caller handles itself, which are not task defaults.
  private init(
    _ headers: HTTPHeaders, _ query: RequestQuery, _ format: BodyFormat, _ coding: ContentCoding,
    ignoring: [String] = []
  ) throws(Problem) {
    self.format = format
    self.coding = coding
    reuse = nil
    follows = try query.flag("follow")
    isOpen = try query.flag("open")
    name = try query["name"].map { name throws(Problem) in try Self.checked(name: name) }
    callbackURL = try query["callback_url"].map { url throws(Problem) in try Self.checked(callbackURL: url) }
    resultsTo = try query["results_to"].map { name throws(Problem) in try Self.checked(resultsTo: name) }
    defaults = try Self.defaults(query, ignoring: ignoring)
    stopAfter = try query["stop_after"].map { _ throws(Problem) in
      try query.integer("stop_after", in: BatchChange.stopAfterRange, fallback: 0)
    }
    secrets = try Self.secrets(headers)
    defaultName = try Self.defaultName(headers)
    idempotencyKey = try Self.idempotencyKey(headers)
    signature = Self.signature(format, query)
  }

  /// The options of a request that adds items to a pool: the body format, the idempotency key and `?reuse=`.
  init(ofItems exchange: HTTPExchange) throws(Problem) {
    let headers = exchange.request.headers
    let query = RequestQuery(exchange)
    if let other = query.items.first(where: { $0.name != "reuse" }) {
      throw .badRequest("?\(other.name)= is not a known parameter; adding items accepts only ?reuse=.")
    }
    coding = try Self.coding(headers)
    format = try Self.format(headers, of: "an item")
    reuse = query["reuse"] == nil ? nil : try query.integer("reuse", in: PoolLimits.reuseRange, fallback: 1)
    follows = false
    name = nil
    callbackURL = nil
    resultsTo = nil
    isOpen = false
    defaults = nil
    idempotencyKey = try Self.idempotencyKey(headers)
    signature = Self.signature(format, query)
  }

  /// The options of a request that retries a batch's failed tasks.
  init(ofRetry exchange: HTTPExchange) throws(Problem) {
    let headers = exchange.request.headers
    let query = RequestQuery(exchange)
    let allowed = ["status", "code", "host", "index", "new", "resendable", "listed", "inherit", "name"]
    if let other = query.items.first(where: { !allowed.contains($0.name) }) {
      throw .badRequest(
        "?\(other.name)= is not a known parameter; use ?status=, ?code=, ?host=, ?index=, ?new=, ?resendable=, "
          + "?listed=, ?inherit= and ?name=.")
    }
    // A retry has no body of tasks. The format only goes into `signature`.
    coding = try Self.coding(headers)
    format = .lines
    reuse = nil
    follows = false
    callbackURL = nil
    resultsTo = nil
    isOpen = false
    defaults = nil
    name = try query["name"].map { name throws(Problem) in try Self.checked(name: name) }
    idempotencyKey = try Self.idempotencyKey(headers)
    secrets = try Self.secrets(headers)
    defaultName = try Self.defaultName(headers)
    signature = "\(exchange.request.path) " + Self.signature(format, query)
  }

  private static func defaultName(_ headers: HTTPHeaders) throws(Problem) -> String? {
    guard let text = headers[DefaultBatchName.header] else { return nil }
    let bytes = PercentEncoding.decoded(Array(text.utf8), plusIsSpace: false)
    return try checked(name: String(decoding: bytes, as: UTF8.self))
  }

  private static func secrets(_ headers: HTTPHeaders) throws(Problem) -> Secrets {
    guard let text = headers[Secrets.header] else { return Secrets() }
    guard let json = try? JSONValue.parse(PercentEncoding.decoded(Array(text.utf8), plusIsSpace: false)) else {
      throw .badRequest("The header \(Secrets.header) must be a JSON object, percent-encoded where needed.")
    }
    return try checked(secrets: json)
  }

  /// Parses secrets and merges them into `older`.
  static func checked(secrets json: JSONValue, over older: Secrets = Secrets()) throws(Problem) -> Secrets {
    do { return try older.merging(Secrets(json: json)) } catch {
      throw .badRequest("\(error.message).", pointer: "/secrets")
    }
  }

  private static func coding(_ headers: HTTPHeaders) throws(Problem) -> ContentCoding {
    if let coding = ContentCoding(headers) { return coding }
    throw Problem(
      status: 415, code: "unsupported_encoding", title: "Unsupported content encoding",
      detail: "Content-Encoding '\(headers["Content-Encoding"] ?? "")' is not supported; send the body with gzip, "
        + "or uncompressed without Content-Encoding.", acceptEncoding: "gzip")
  }

  private static func idempotencyKey(_ headers: HTTPHeaders) throws(Problem) -> String? {
    try headers["Idempotency-Key"].map { key throws(Problem) in
      guard !key.isEmpty, key.utf8.count <= CoordinatorLimits.maxIdempotencyKeyBytes else {
        throw .badRequest("Idempotency-Key must be 1 to \(CoordinatorLimits.maxIdempotencyKeyBytes) bytes.")
      }
      return key
    }
  }

  private static func signature(_ format: BodyFormat, _ query: RequestQuery) -> String {
    let items = query.items.filter { $0.name != "follow" }.map { "\($0.name)=\($0.value)" }.sorted()
    // Stored digests depend on these spellings. Interpolating the enum would use reflection, which is slow.
    let name =
      switch format {
      case .lines: "lines"
      case .document: "document"
      case .file(let name): "file(name: \"\(name)\")"
      }
    return name + "?" + items.joined(separator: "&") + "\n"
  }

  static func checked(name: String) throws(Problem) -> String {
    guard !name.isEmpty, name.utf8.count <= CoordinatorLimits.maxBatchNameBytes else {
      throw .badRequest("A batch name must be 1 to \(CoordinatorLimits.maxBatchNameBytes) bytes.", pointer: "/name")
    }
    return name
  }

  static func checked(resultsTo name: String) throws(Problem) -> String {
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
    do throws(URLParseError) {
      return try WebURL(url).text
    } catch {
      throw .badRequest(
        // The message omits the URL, because it may contain a password or a token.
        "callback_url must be a valid http or https URL, such as https://shop.example/ended: \(error.text).",
        pointer: "/callback_url")
    }
  }

  /// Chooses the format by the request's content type.
  ///
  /// - Parameter lineContent: what one NDJSON line holds, for the error message.
  private static func format(_ headers: HTTPHeaders, of lineContent: String = "a task", acceptsFiles: Bool = false)
    throws(Problem) -> BodyFormat
  {
    switch headers.contentType?.essence {
    case "application/json": return .document
    case "application/x-ndjson", "application/ndjson", "application/jsonl": return .lines
    case "application/octet-stream" where acceptsFiles: return .file(name: "input")
    case "text/csv" where acceptsFiles: return .file(name: "input.csv")
    case "text/tab-separated-values" where acceptsFiles: return .file(name: "input.tsv")
    default:
      throw .unsupportedMediaType(
        headers["Content-Type"], expected: "application/json, or application/x-ndjson with \(lineContent) per line")
    }
  }

  /// Parses task defaults from the query string. String fields are taken literally, and all other fields are parsed as
  /// JSON.
  private static func defaults(_ query: RequestQuery, ignoring: [String]) throws(Problem) -> TaskFields? {
    guard !query.items.isEmpty else { return nil }
    var members: [(String, JSONValue)] = []
    let optionNames =
      ["follow", "name", "callback_url", "results_to", "open", "stop_after", "inherit", "retries"] + ignoring
    for item in query.items where !optionNames.contains(item.name) {
      guard TaskFields.defaultable.contains(item.name) else {
        throw .badRequest(
          "?\(item.name)= is not a known parameter; a submission accepts name, callback_url, results_to, open, follow, "
            + "stop_after, inherit, retries, and the task fields "
            + "\(TaskFields.defaultable.joined(separator: ", ")) as defaults.")
      }
      if ["task", "id", "key", "start_at"].contains(item.name) {
        members.append((item.name, .string(item.value)))
      } else if let value = try? JSONValue.parse(item.value) {
        members.append((item.name, value))
      } else {
        throw .badParameter(item.name, item.value, "JSON")
      }
    }
    guard !members.isEmpty else { return nil }
    let object = JSONValue.object { for (name, value) in members { $0.member(name, value) } }
    do throws(TaskSpecError) {
      return try TaskFields(object)
    } catch {
      throw .badRequest("The default ?\(error.pointer.tokens.first ?? "")= in the query: \(error.detail).")
    }
  }
}

extension SubmissionOptions {
  /// The initial digest of the request, which covers `signature` but none of the body.
  var digest: BodyDigest {
    var digest = BodyDigest()
    digest.update(ArraySlice(signature.utf8))
    return digest
  }

  /// Reads the body of a request whose idempotency key was used before, and reports whether it matches the earlier
  /// request's digest.
  func compareBody(
    of exchange: HTTPExchange, with digest: BatchManifest.Digest, _ then: @escaping (_ isSame: Bool) -> Void
  ) {
    var actual = self.digest
    DecodedBody(exchange, coding).read { event in
      switch event {
      case .chunk(let bytes): actual.update(bytes[...])
      case .failed(let error): exchange.respond(error)
      case .end: then(actual.value == digest)
      }
    }
  }
}

extension Problem {
  static let keyInUse = Problem(
    status: 409, code: "key_in_use", title: "The submission is still being read",
    detail: "Another request with this Idempotency-Key is in progress; retry when it has finished.", retryAfter: 1)

  /// The error for an idempotency key whose batch was deleted. Accepting the request again would run its tasks twice.
  static func batchGone(_ key: String) -> Problem {
    Problem(
      status: 410, code: "batch_gone", title: "The batch of this key is no longer kept",
      detail: "The Idempotency-Key '\(key)' was used, its batch has ended, and its results were deleted since. Nothing "
        + "was run; to run these tasks once more, send them with another key.")
  }

  static let keyReused = Problem(
    status: 422, code: "key_reused", title: "The Idempotency-Key was used for a different submission",
    detail: "This key was already used with a different body or query; use a new key for a new submission.")
}

extension Problem {
  static func missingSecret(_ name: String) -> Problem {
    Problem(
      status: 400, code: "missing_secret", title: "The batch needs a secret",
      detail: "Supply \(name) again: with --secret \(name), or as {\"secrets\":{\"\(name)\":\"…\"}} in the body.")
  }

  static func secretsNotStored(_ failure: VaultFailure) -> Problem {
    let title = "The secrets could not be stored"
    return switch failure {
    case .disk(let cause): Problem(status: 507, code: "no_space", title: title, detail: "\(cause).", retryAfter: 10)
    case .database(let cause): .noSpace(.failing(cause))
    case .noKey:
      Problem(
        status: 409, code: "no_journal_key", title: title,
        detail: "Secrets are encrypted in the database. Start every coordinator of the group with the same "
          + "--journal-key-file; `openssl rand -base64 32 > FILE` creates one.")
    }
  }
}
