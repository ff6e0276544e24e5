internal import Clockwork
internal import Digests
internal import Net

/// AWS Signature Version 4, in the variant for S3: the path is signed as it is sent, without normalization.
struct SignatureV4 {
  struct Credentials: Sendable, Equatable {
    let key: String
    let secret: String
    let token: String?
    var expiresAt: Timestamp?
  }

  let credentials: Credentials
  let region: String

  /// - Parameters:
  ///   - path: percent-encoded.
  ///   - query: percent-encoded and sorted, with `=` after every name.
  ///   - headers: with lowercase names, `host` among them.
  /// - Returns: `headers` plus the authentication headers.
  func sign(
    _ method: String, path: String, query: String, headers: [String: String], payloadHash: String, at now: Timestamp
  ) -> [(key: String, value: String)] {
    // The format is `20130524T000000Z`.
    let time = String(now.rfc3339.prefix(19).filter { $0 != "-" && $0 != ":" }) + "Z"
    var headers = headers
    headers["x-amz-date"] = time
    headers["x-amz-content-sha256"] = payloadHash
    headers["x-amz-security-token"] = credentials.token
    let sorted = headers.sorted { $0.key < $1.key }
    let names = sorted.map(\.key).joined(separator: ";")
    let canonicalRequest = [method, path, query, sorted.map { "\($0.key):\($0.value)\n" }.joined(), names, payloadHash]
    let scope = [String(time.prefix(8)), region, "s3", "aws4_request"]
    let scopeText = scope.joined(separator: "/")
    let stringToSign =
      "AWS4-HMAC-SHA256\n\(time)\n\(scopeText)\n\(Digest.sha256(Array(canonicalRequest.joined(separator: "\n").utf8)))"
    let signature = (scope + [stringToSign]).reduce(Array("AWS4\(credentials.secret)".utf8)) {
      Digest.hmac($1, key: $0)
    }
    let authorization =
      "AWS4-HMAC-SHA256 Credential=\(credentials.key)/\(scopeText), SignedHeaders=\(names), "
      + "Signature=\(Digest.hex(signature))"
    return sorted + [("authorization", authorization)]
  }
}
