import Batch
import HTTP
import Messages
import Net

/// The parsed query and headers of a request with tasks or pool items: its options, body format and idempotency
/// key.
struct SubmissionHead {
  /// The format of the request body.
  enum BodyFormat: Equatable {
    /// A single JSON document, or NDJSON.
    case document, lines
    /// A file in any format that `ignareo submit` reads. The name's extension selects the format if the content is
    /// ambiguous.
    case file(name: String)
  }

  let request: BatchOptions.Request
  var options: BatchOptions
  let format: BodyFormat
  let coding: ContentCoding
  let idempotencyKey: String?
  /// The body format and the query as it was sent, sorted. It is hashed together with the body, to detect a different
  /// request that reuses an idempotency key.
  var signature: String

  init(of request: BatchOptions.Request, _ exchange: HTTPExchange) throws(Problem) {
    let headers = exchange.request.headers
    let query = exchange.request.query
    self.request = request
    coding = request == .queue ? .identity : try Self.coding(headers)
    format =
      switch request {
      case .batch, .addition: try Self.format(headers, acceptsFiles: true)
      case .items: try Self.format(headers, of: "an item")
      case .queue: .document
      // A retry has no body of tasks. The format only goes into `signature`.
      case .retry: .lines
      }
    options = try BatchOptions(of: request, query, headers)
    idempotencyKey = try Self.idempotencyKey(headers)
    signature = (request == .retry ? "\(exchange.request.path) " : "") + Self.signature(format, query)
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
      // Decoding replaces invalid bytes, which would turn different keys into one.
      guard headers.isUTF8("Idempotency-Key") else { throw .badRequest("Idempotency-Key must be valid UTF-8.") }
      return key
    }
  }

  private static func signature(_ format: BodyFormat, _ query: Query) -> String {
    let ignored = ["follow", RouteOperation.cacheBuster]
    let items = query.items.filter { !ignored.contains($0.name) }.map { "\($0.name)=\($0.value)" }.sorted()
    // Stored digests depend on these spellings. Interpolating the enum would use reflection, which is slow.
    let name =
      switch format {
      case .lines: "lines"
      case .document: "document"
      case .file(let name): "file(name: \"\(name)\")"
      }
    return name + "?" + items.joined(separator: "&") + "\n"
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

  /// The initial digest of the request, which covers `signature` but none of the body.
  var digest: BodyDigest {
    var digest = BodyDigest()
    digest.update(ArraySlice(signature.utf8))
    return digest
  }

  /// Reads the body of a request only for its digest. Responds with an error instead if the body is cut or invalid.
  func readDigest(of exchange: HTTPExchange, _ then: @escaping (BatchManifest.Digest) -> Void) {
    var actual = self.digest
    DecodedBody(exchange, coding).read { event in
      switch event {
      case .chunk(let bytes): actual.update(bytes[...])
      case .failed(let error): exchange.respond(error)
      case .end: then(actual.value)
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
