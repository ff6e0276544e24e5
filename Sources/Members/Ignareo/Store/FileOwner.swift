internal import Digests
internal import Fetch
internal import HTTP
internal import Messages

/// Identifies a download across runs, so that it replaces its own file and no other.
///
/// One URL may serve each account its own file. A secret in a header or the URL counts by its name, so a rotated key
/// keeps its files and two keys never share one. Within a job, the values of the job's credentials do not count either.
/// Owners are stored with the files: the hashes must stay as they are.
final class FileOwner: Sendable {
  /// What distinguishes one download from another.
  private struct Traits: Equatable {
    var method = ""
    var url: String
    var fields: [String]
    var users = ["", ""]
    var body = ""
    /// The names of secrets, the client certificate, and the login.
    var account: [String]

    /// The hash without the account, which is the owner in stores of commit bcc77c34.
    var anonymous: String { Digest.identifier(method, url, (fields.sorted() + users).joined(separator: "\n"), body) }

    /// File names contain the prefix, which the account does not change, so an adopted file keeps its name.
    var hash: String {
      let (anonymous, prefix) = (anonymous, SavePath.shortSuffixLength)
      guard !account.isEmpty else { return anonymous }
      let whole = Digest.identifier(anonymous, account.joined(separator: "\n"))
      return String(anonymous.prefix(prefix) + whole.dropFirst(prefix))
    }
  }

  static let idBytes = 65
  /// A larger body is not searched for secrets on the event loop.
  private static let maskedBodyBytes = 64 << 10

  /// In hexadecimal: that of the exact request and, if that depends on credentials, the one without their values.
  let hashes: [String]
  /// The hashes whose files it may replace. The first account adopts an anonymous file.
  let aliases: [String]

  convenience init(_ request: FetchRequest, job: SaveArgument.Job?, masks: [SecretMask]) {
    let url = String(Substring(request.url.utf8.prefix { $0 != UInt8(ascii: "#") }))
    var exact = Self.traits(url, request.headers, masks)
    (exact.method, exact.body) = (
      request.method, request.body.map { Digest.sha256($0) } ?? request.fileBody?.identity ?? ""
    )
    if case .digest(let user, _) = request.authorization { exact.users[0] = user }
    if case .oauth2(let client) = request.authorization { exact.users[1] = client.account }
    if let certificate = request.clientCertificate { exact.account.append(certificate) }
    exact.account += Self.account(of: request.login)
    var general = exact
    general.url = Self.masked(url, masks)
    general.account += Self.names(in: url, masks)
    if let job {
      general.fields = Self.fields(request.headers, masks, omitting: job.headers)
      general.url = Self.omitting(parameters: job.parameters, from: general.url)
      if let body = request.body, body.count <= Self.maskedBodyBytes, let text = String(validating: body, as: UTF8.self)
      {
        general.body = Digest.sha256(Array(Self.masked(text, masks).utf8))
        general.account += Self.names(in: text, masks)
      }
    }
    self.init(exact, general, job)
  }

  /// - Parameter flowFile: from `FlowFiles`.
  convenience init(flowFile: String, _ overrides: FlowOverrides?, masks: [SecretMask]) {
    let (headers, job) = (overrides?.headers ?? HTTPHeaders(), overrides?.save?.job)
    var exact = Self.traits(flowFile, headers, masks)
    exact.account += Self.account(of: overrides?.login)
    var general = exact
    if let job { general.fields = Self.fields(headers, masks, omitting: job.headers) }
    self.init(exact, general, job)
  }

  private init(_ exact: Traits, _ general: Traits, _ job: SaveArgument.Job?) {
    if general != exact {
      var general = general
      if let job { general.account.append(job.id) }
      hashes = [exact.hash, general.hash]
    } else {
      hashes = [exact.hash]
    }
    aliases = exact.account.isEmpty ? hashes : hashes + [exact.anonymous]
  }

  /// What is stored with a file.
  var id: String { hashes.joined(separator: "-") }
  /// For the names of files, which a rotation must not change.
  var stableHash: String { hashes[hashes.count - 1] }
  /// The hash in the names that the same request got outside the job.
  var formerHash: String? { hashes.dropLast().first }

  /// - Parameter stored: the `id` that a file has.
  func owns(_ stored: String) -> Bool { stored.split(separator: "-").contains { aliases.contains(String($0)) } }

  private static func traits(_ url: String, _ headers: HTTPHeaders, _ masks: [SecretMask]) -> Traits {
    let names = masks.isEmpty ? [] : fields(headers, []).sorted().flatMap { Self.names(in: $0, masks) }
    return Traits(url: url, fields: fields(headers, masks), account: names)
  }

  private static func account(of login: LoginCookies?) -> [String] { login.map { ["login \($0.account ?? "")"] } ?? [] }

  private static func fields(_ headers: HTTPHeaders, _ masks: [SecretMask], omitting: [String] = []) -> [String] {
    headers.all.compactMap { name, value in
      let lowercased = name.lowercased()
      guard lowercased != "user-agent" else { return nil }
      return masked(omitting.contains(lowercased) ? "\(lowercased) of \(user(in: value))" : "\(name): \(value)", masks)
    }
  }

  private static func omitting(parameters: [String], from url: String) -> String {
    guard !parameters.isEmpty, let mark = url.firstIndex(of: "?") else { return url }
    let pairs = url[mark...].dropFirst().split(separator: "&").map { pair in
      let name = pair.prefix { $0 != "=" }
      return parameters.contains(name.lowercased()) ? name : pair
    }
    return url[...mark] + pairs.joined(separator: "&")
  }

  /// Of `Basic` credentials; otherwise empty.
  private static func user(in value: String) -> String {
    guard value.prefix(6).lowercased() == "basic " else { return "" }
    guard let pair = Base64.decode(value.dropFirst(6)) else { return value }
    return String(decoding: pair.prefix { $0 != UInt8(ascii: ":") }, as: UTF8.self)
  }

  private static func masked(_ text: String, _ masks: [SecretMask]) -> String {
    masks.reduce(text) { $1.identity(of: $0) }
  }

  private static func names(in text: String, _ masks: [SecretMask]) -> [String] { masks.flatMap { $0.names(in: text) } }
}
