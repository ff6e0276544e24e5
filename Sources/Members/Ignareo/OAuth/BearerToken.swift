internal import Clockwork
internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// An OAuth 2 bearer token (RFC 6749, section 5.1).
struct BearerToken: Sendable {
  /// The value of the `Authorization` header.
  let header: String
  /// Redacts the token from task results.
  let mask: SecretMask
  let issuedAt: Instant
  /// The token's lifetime in seconds, if the server reported one.
  let expiresIn: Double?
  /// Whether the client credentials were sent in the request body, rather than in a `Basic` header.
  let hadCredentialsInBody: Bool

  /// Returns nil unless the response contains a token. A 2xx status is not enough, because some servers report errors
  /// with status 200.
  init?(_ response: HTTPClientResponse, sentAt: Instant, hadCredentialsInBody: Bool) {
    let fields = Self.fields(of: response.body)
    guard (200..<300).contains(response.status), let token = fields["access_token"], !token.isEmpty,
      token.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
    else { return nil }
    header = "Bearer \(token)"
    mask = SecretMask([token])
    issuedAt = sentAt
    self.hadCredentialsInBody = hadCredentialsInBody
    expiresIn = fields["expires_in"].flatMap(Double.init).flatMap { $0.isFinite ? $0 : nil }
  }

  /// The members of a JSON or form-encoded body, as text.
  static func fields(of body: [UInt8]) -> [String: String] {
    if let members = (try? JSONValue.parse(body))?.members {
      return Dictionary(members.filter { !$0.value.isNull }.map { ($0.key.string, $0.value.string ?? $0.value.text) }) {
        $1
      }
    }
    let pairs = body.split(separator: UInt8(ascii: "&")).map { $0.split(separator: UInt8(ascii: "="), maxSplits: 1) }
    func text(_ bytes: ArraySlice<UInt8>) -> String {
      String(decoding: PercentEncoding.decoded(bytes, plusIsSpace: true), as: UTF8.self)
    }
    return Dictionary(pairs.filter { $0.count == 2 }.map { (text($0[0]), text($0[1])) }) { $1 }
  }
}
