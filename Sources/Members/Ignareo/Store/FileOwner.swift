internal import Digests
internal import Fetch
internal import HTTP
internal import Messages

/// Identifies a download across runs, so that it replaces its own file and no other.
///
/// One URL may serve each account its own file. A secret in a header counts by its name, so a rotated key keeps its
/// files and two keys never share one. Owners are stored with the files: the hashes must stay as they are.
struct FileOwner: Sendable {
  /// In hexadecimal.
  let id: String
  /// The hash without the account, which is the owner in stores of commit bcc77c34. The first account adopts the file.
  private let anonymous: String
  private let adopts: Bool

  /// - Parameter session: identifies the flow whose cookies the request has.
  init(_ request: FetchRequest, masks: [SecretMask], session: String?) {
    let fields = request.headers.all.filter { $0.name.lowercased() != "user-agent" }.map { "\($0.name): \($0.value)" }
    let masked = fields.map { field in masks.reduce(field) { $1.text($0) } }
    let user = if case .digest(let user, _) = request.authorization { user } else { "" }
    let client = if case .oauth2(let client) = request.authorization { client.id } else { "" }
    let variant = (masked.sorted() + [user, client]).joined(separator: "\n")
    let body = request.body.map { Digest.sha256($0) } ?? ""
    let url = request.url.utf8.prefix { $0 != UInt8(ascii: "#") }
    anonymous = Digest.identifier(request.method, String(Substring(url)), variant, body)
    let names = fields.sorted().flatMap { field in masks.flatMap { $0.names(in: field) } }
    let account = (names + [request.clientCertificate, session].compactMap(\.self)).joined(separator: "\n")
    // File names contain the prefix, so an adopted file keeps its name.
    let prefix = session == nil ? SavePath.shortSuffixLength : 0
    adopts = session == nil && !account.isEmpty
    id =
      account.isEmpty
      ? anonymous : String(anonymous.prefix(prefix) + Digest.identifier(anonymous, account).dropFirst(prefix))
  }

  /// The owners whose files it may replace.
  var aliases: [String] { adopts ? [id, anonymous] : [id] }
}
