internal import Digests
internal import Fetch
internal import HTTP
internal import Messages

/// Identifies a download across runs. A rerun must be able to replace the file that it saved earlier, but a different
/// request must not overwrite that file. Each saved file is therefore labeled with its owner, which consists of hashes
/// of the request. The hashes are persisted, so their computation must never change.
///
/// Credentials need special care. One URL may serve a different file to each account, so requests of different accounts
/// need different owners. But rotating a secret must not change the owner. A secret in a header or in the URL is
/// therefore identified by its name, not its value. A `SecretMask` finds the secrets in a text.
///
/// If the download belongs to a job (a set of tasks with an ID that is stable across runs), the values of the headers
/// and query parameters that carry the job's credentials are ignored too.
final class FileOwner: Sendable {
  /// The properties of a request that distinguish one download from another.
  private struct Traits: Equatable {
    var method = ""
    var url: String
    /// The request headers.
    var fields: [String]
    /// The user name of Digest authentication, and the OAuth 2 account. Each is empty if unused.
    var users = ["", ""]
    var body = ""
    /// The names of the secrets, the client certificate and the login that the request uses.
    var account: [String]

    /// The hash without `account`. An older release (bcc77c34) stored this hash as the owner.
    var anonymousHash: String {
      Digest.identifier(method, url, (fields.sorted() + users).joined(separator: "\n"), body)
    }

    /// The hash including `account`. File names may contain the first digits of this hash. Those digits are copied from
    /// `anonymousHash`, so a file that was saved under that hash keeps its name when this hash becomes its owner.
    var hash: String {
      let anonymousHash = anonymousHash
      let prefixLength = SavePath.shortSuffixLength
      guard !account.isEmpty else { return anonymousHash }
      let accountHash = Digest.identifier(anonymousHash, account.joined(separator: "\n"))
      return String(anonymousHash.prefix(prefixLength) + accountHash.dropFirst(prefixLength))
    }
  }

  /// The maximum length of `id`, in bytes.
  static let idBytes = 65
  /// Larger request bodies are not searched for secrets, because the search runs on the event loop.
  private static let maxMaskedBodyBytes = 64 << 10

  /// The hexadecimal hash of the exact request. If that hash depends on credential values, a second hash follows that
  /// ignores those values.
  let hashes: [String]
  /// The owner hashes whose files this download may replace: `hashes`, plus the request's `anonymousHash` if the
  /// request has an account. If a file's owner names no account, the first account that downloads the file again thus
  /// becomes its owner.
  let aliases: [String]

  convenience init(_ request: FetchRequest, job: SaveArgument.Job?, masks: [SecretMask]) {
    let url = String(Substring(request.url.utf8.prefix { $0 != UInt8(ascii: "#") }))
    var exact = Self.traits(url, request.headers, masks)
    exact.method = request.method
    exact.body = request.body.map { Digest.sha256($0) } ?? request.fileBody?.identity ?? ""
    if case .digest(let user, _) = request.authorization { exact.users[0] = user }
    if case .oauth2(let client) = request.authorization { exact.users[1] = client.account }
    if let certificate = request.clientCertificate { exact.account.append(certificate) }
    exact.account += Self.account(of: request.login)
    // `general` describes the same request without the values of its credentials.
    var general = exact
    general.url = Self.masked(url, masks)
    general.account += Self.names(in: url, masks)
    if let job {
      general.fields = Self.fields(request.headers, masks, omitting: job.headers)
      general.url = Self.omitting(parameters: job.parameters, from: general.url)
      if let body = request.body, body.count <= Self.maxMaskedBodyBytes,
        let text = String(validating: body, as: UTF8.self)
      {
        general.body = Digest.sha256(Array(Self.masked(text, masks).utf8))
        general.account += Self.names(in: text, masks)
      }
    }
    self.init(exact, general, job)
  }

  /// Creates the owner of a file that a flow (a multi-step task) saves.
  ///
  /// - Parameter flowFile: the file's identity within the flow, from `FlowFiles`.
  convenience init(flowFile: String, _ overrides: FlowOverrides?, masks: [SecretMask]) {
    let headers = overrides?.headers ?? HTTPHeaders()
    let job = overrides?.save?.job
    var exact = Self.traits(flowFile, headers, masks)
    exact.account += Self.account(of: overrides?.login)
    var general = exact
    if let job { general.fields = Self.fields(headers, masks, omitting: job.headers) }
    self.init(exact, general, job)
  }

  /// - Parameters:
  ///   - exact: the traits of the request as it is sent.
  ///   - general: the same traits without the values of credentials.
  private init(_ exact: Traits, _ general: Traits, _ job: SaveArgument.Job?) {
    if general != exact {
      var general = general
      if let job { general.account.append(job.id) }
      hashes = [exact.hash, general.hash]
    } else {
      hashes = [exact.hash]
    }
    aliases = exact.account.isEmpty ? hashes : hashes + [exact.anonymousHash]
  }

  /// The identifier that is stored with a file.
  var id: String { hashes.joined(separator: "-") }
  /// The hash for file names, which does not change when credentials are rotated.
  var stableHash: String { hashes[hashes.count - 1] }
  /// The hash in the file names that the same request got when it ran outside the job. Nil if it equals `stableHash`.
  var formerHash: String? { hashes.dropLast().first }

  /// Returns whether this download may replace a file.
  ///
  /// - Parameter stored: the `id` that is stored with the file.
  func owns(_ stored: String) -> Bool { stored.split(separator: "-").contains { aliases.contains(String($0)) } }

  /// Returns the traits for a URL and its headers. Secrets in the headers are identified by their names.
  private static func traits(_ url: String, _ headers: HTTPHeaders, _ masks: [SecretMask]) -> Traits {
    let names = masks.isEmpty ? [] : fields(headers, []).sorted().flatMap { Self.names(in: $0, masks) }
    return Traits(url: url, fields: fields(headers, masks), account: names)
  }

  private static func account(of login: LoginCookies?) -> [String] { login.map { ["login \($0.account ?? "")"] } ?? [] }

  /// Returns the headers, except `User-Agent`, as lines to hash. For a header in `omitting`, only its name and its
  /// Basic user name count.
  private static func fields(_ headers: HTTPHeaders, _ masks: [SecretMask], omitting: [String] = []) -> [String] {
    headers.all.compactMap { name, value in
      let lowercased = name.lowercased()
      guard lowercased != "user-agent" else { return nil }
      return masked(omitting.contains(lowercased) ? "\(lowercased) of \(user(in: value))" : "\(name): \(value)", masks)
    }
  }

  /// Returns the URL without the values of the given query parameters.
  private static func omitting(parameters: [String], from url: String) -> String {
    guard !parameters.isEmpty, let queryStart = url.firstIndex(of: "?") else { return url }
    let pairs = url[queryStart...].dropFirst().split(separator: "&").map { pair in
      let name = pair.prefix { $0 != "=" }
      return parameters.contains(name.lowercased()) ? name : pair
    }
    return url[...queryStart] + pairs.joined(separator: "&")
  }

  /// Returns the user name in a header value with `Basic` credentials, or an empty string for any other scheme.
  private static func user(in value: String) -> String {
    guard value.prefix(6).lowercased() == "basic " else { return "" }
    guard let pair = Base64.decode(value.dropFirst(6)) else { return value }
    return String(decoding: pair.prefix { $0 != UInt8(ascii: ":") }, as: UTF8.self)
  }

  /// Returns the text in a form that does not depend on the values of the secrets in it.
  private static func masked(_ text: String, _ masks: [SecretMask]) -> String {
    masks.reduce(text) { $1.identity(of: $0) }
  }

  private static func names(in text: String, _ masks: [SecretMask]) -> [String] { masks.flatMap { $0.names(in: text) } }
}
