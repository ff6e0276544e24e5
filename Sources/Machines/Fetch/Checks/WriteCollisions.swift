import HTTP
package import JSON
package import Messages

/// Detects conflicting write requests within one job (a run of a command such as `ignareo run`): different files that
/// are PUT to the same URL, or different requests with the same idempotency key. A server would keep only one of them,
/// although each gets a successful status.
package struct WriteCollisions {
  package struct Collision {
    package let failure: CheckFailure
    /// Whether the collision causes only a warning, because common servers handle such writes as the user intends.
    package let isWarning: Bool
  }

  /// The meaning of a request header: an idempotency key, a credential, or neither.
  private enum Role { case key, credential, other }

  private static let maxCachedHeaders = 256
  private static let maxWrites = 1_000_000
  private static let keyHeaders = ["paypal-request-id", "repeatability-request-id"]
  /// Headers that describe a file, and do not affect where it is stored.
  private static let contentHeaders = ["content-type", "content-md5", "content-digest", "content-length"]
  /// Fragments of `body_file` and of the names of idempotency headers, in their usual capitalizations. A task whose
  /// JSON text has none of them cannot collide.
  package static let markers = ["body_file", "dempoten", "DEMPOTEN", "equest-I", "equest-i", "EQUEST-I"]

  private let generatedHeader: String?
  private let showsResponses: Bool
  /// Tables from hash to hash. `files` maps each upload destination to its file. `requests` maps each idempotency key
  /// to its request, and `requestsAtURL` does so separately for each URL.
  private var files: [UInt64: UInt64] = [:]
  private var requests: [UInt64: UInt64] = [:]
  private var requestsAtURL: [UInt64: UInt64] = [:]
  /// A cache by header name, because classifying a header costs more than all other work for a task.
  private var roles: [String: Role] = [:]

  /// - Parameters:
  ///   - generatedHeader: the header in which the job sends a generated idempotency key for each input row.
  ///   - showsResponses: whether the user has asked for the bodies of the responses.
  package init(generatedHeader: String?, showsResponses: Bool = false) {
    self.generatedHeader = generatedHeader?.lowercased()
    self.showsResponses = showsResponses
  }

  /// - Parameter args: the arguments of an `http` task.
  package mutating func add(_ args: JSONValue) -> [Collision] {
    guard let method = args["method"]?.string?.uppercased(), !HTTPMethod.isSafe(method),
      let url = args["url"]?.string.flatMap({ ParsedURL($0) })
    else { return [] }
    return [method == "PUT" ? addUpload(args, url) : nil, addKey(args, url)].compactMap(\.self)
  }

  private mutating func addUpload(_ args: JSONValue, _ url: ParsedURL) -> Collision? {
    guard let path = args["body_file"]?["path"]?.string, let name = path.split(separator: "/").last else { return nil }
    let decoded = String(decoding: PercentEncoding.decoded(Array(url.path.utf8), plusIsSpace: false), as: UTF8.self)
    let appendsName = args["body_file"]?["append_name"]?.bool == true
    let urlNamesFile = decoded.hasSuffix("/") && appendsName || decoded.hasSuffix("/" + name)
    // A converter such as Apache Tika accepts every file at one URL, and the job wants only its responses.
    guard urlNamesFile || (args["save"] ?? args["extract"] ?? args["each"] ?? args["markdown"]) == nil else {
      return nil
    }
    let headers = args["headers"]?.mapChildren { Self.contentHeaders.contains($0.lowercased()) ? .null : $1 }
    let destination = [args["url"], args["query"], args["auth"], headers, urlNamesFile ? .string(String(name)) : nil]
    guard Self.collides([.string(path)], at: destination, in: &files) else { return nil }
    let fix =
      appendsName && !urlNamesFile ? "end the URL with / to append each file's name" : "give each row its own URL"
    // A collision is an error if the URL names the file. It is also an error for curl's `-T` option (`appendsName`),
    // which implies that, unless the user wants the responses. Any other body may be a chunk that the server appends.
    let isWarning = !urlNamesFile && (!appendsName || showsResponses)
    let cause = "\(path) \(isWarning ? "may" : "would") replace another file that is PUT to the same URL; \(fix)"
    return Collision(failure: CheckFailure([.sharedUploadURL], cause), isWarning: isWarning)
  }

  private mutating func addKey(_ args: JSONValue, _ url: ParsedURL) -> Collision? {
    let headers = args["headers"]?.members ?? []
    // A JSON string of two bytes is empty.
    guard let (name, value) = headers.first(where: { role(of: $0.key.string) == .key }), value.bytes.count > 2
    else { return nil }
    // Providers scope idempotency keys to an account.
    let account = headers.filter { role(of: $0.key.string) == .credential }.map(\.value)
    let request = ([.method, .url, .query] + RequestContent.names).map { args[$0.text] }
    let key = [value, .string(url.origin), args["auth"]] + account
    let collidesAtURL = Self.collides(request, at: key + [args["url"], args["query"]], in: &requestsAtURL)
    guard Self.collides(request, at: key, in: &requests) || collidesAtURL else { return nil }
    let cause =
      "different requests have the \(name.string) \(value.text.prefix(100)), so the server "
      + "\(collidesAtURL ? "would" : "may") perform only the first; take the key from a unique column, or let "
      + "`run --idempotency-header \(name.string)` generate it"
    // Many servers scope idempotency keys to a URL.
    return Collision(failure: CheckFailure([.sharedIdempotencyKey], cause), isWarning: !collidesAtURL)
  }

  private mutating func role(of name: String) -> Role {
    if let role = roles[name] { return role }
    let role: Role = isKey(name.lowercased()) ? .key : Sensitivity(header: name) == .credential ? .credential : .other
    if roles.count < Self.maxCachedHeaders { roles[name] = role }
    return role
  }

  private func isKey(_ header: String) -> Bool {
    let isNamed = header.contains("idempoten") && ["key", "token", "id"].contains(where: header.hasSuffix)
    return header != generatedHeader && (isNamed || Self.keyHeaders.contains(header))
  }

  /// Records the hash of `write` under the hash of `slot`. Returns true if a different write is already recorded there.
  private static func collides(_ write: [JSONValue?], at slot: [JSONValue?], in table: inout [UInt64: UInt64]) -> Bool {
    func hash(_ parts: [JSONValue?]) -> UInt64 { parts.reduce(0) { TaskKey.mix($0) ^ TaskKey($1?.bytes ?? []).hash } }
    if let recorded = table[hash(slot)] { return recorded != hash(write) }
    if table.count < maxWrites { table[hash(slot)] = hash(write) }
    return false
  }
}
