import COpenSSL
import HTTP

extension HTTPClient {
  /// Makes the request once more, with the proof of the password that the server has asked for.
  func answer(_ transfer: HTTPTransfer, _ question: DigestChallenge) {
    guard let who = transfer.request.digest else { preconditionFailure("nobody is there to answer for") }
    if case .upload = transfer.request.body {
      let cause = "it asks for a password, and the uploaded body cannot be sent again"
      return fail(transfer, .protocolError, cause)
    }
    var next = transfer.request
    next.headers["Authorization"] = question.answer(
      user: who.user, password: who.password, method: next.method, target: Self.target(of: next.url),
      own: String(UInt64.random(in: .min ... .max), radix: 36), digest: Self.digest)
    transfer.passwordsTold += 1
    goOn(transfer, with: next)
  }

  /// Takes its place again like any request: the present one may be somebody else's turn.
  func goOn(_ transfer: HTTPTransfer, with next: HTTPClientRequest) {
    transfer.finishPermit()
    let origin = release(transfer)
    transfer.goOn(with: next)
    admit(transfer)
    if let origin { placeFreed(at: origin) }
  }

  /// Path and query of a URL in its normal form.
  private static func target(of url: String) -> String {
    let behind = url.firstRange(of: "://").map { url[$0.upperBound...] } ?? url[...]
    let target = behind.drop { $0 != "/" && $0 != "?" && $0 != "#" }.prefix { $0 != "#" }
    return target.first == "/" ? String(target) : "/\(target)"
  }

  private static func digest(_ hash: DigestChallenge.Hash, of bytes: [UInt8]) -> [UInt8] {
    let kind =
      switch hash {
      case .md5: EVP_md5()
      case .sha256: EVP_sha256()
      case .sha512Part: EVP_sha512_256()
      }
    var digest = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
    var count: UInt32 = 0
    // A machine whose OpenSSL may not use MD5 answers with nothing, and is refused.
    guard EVP_Digest(bytes, bytes.count, &digest, &count, kind, nil) == 1 else { return [] }
    return Array(digest[..<Int(count)])
  }
}
