import Clockwork
import Flags
import Gossip
import Loop
import Net
import TLS

/// A cluster member's credentials as loaded from their files: TLS certificate, private key, CA bundle and API tokens.
///
/// Loading is all or nothing. If a reload finds an invalid file or a mismatched key, the member keeps all of its
/// previous credentials.
struct LoadedCredentials: Sendable {
  private static let maxFileBytes = 1 << 20

  /// The TLS context of the member's HTTP server, or nil if the member has no certificate.
  let tls: TLSContext?
  /// The member names that the certificate is valid for.
  let names: CertifiedNames?
  /// The host names and IP addresses that the certificate is valid for.
  let hosts: [String]
  /// The expiry times of the member's certificate and of its issuer's certificate. The issuer's is included only if the
  /// issuer is in the CA bundle.
  let expiries: [CertificateExpiry]
  /// The client-side mTLS credentials for requests to other members. Nil unless the member has both a certificate and a
  /// CA bundle.
  let tlsCredentials: MemberRequestBuilder.TLSCredentials?
  let tokens: TokenList?

  /// Creates the empty credentials of an unauthenticated member.
  init() {
    tls = nil
    names = nil
    hosts = []
    expiries = []
    tlsCredentials = nil
    tokens = nil
  }

  /// Returns whether the member's own certificate has expired. The CA's is not considered.
  func hasExpired(at now: Timestamp) -> Bool { expiries.contains { $0.kind == .member && $0.time <= now } }

  /// Makes sure that the member's name agrees with its certificate, because other members authenticate it by the name
  /// in the certificate. Does nothing without mTLS.
  ///
  /// If `--name` was given, throws unless the certificate covers that name. Without `--name`, the certificate's first
  /// name becomes `membership.name`, or `membership.namePattern` if it contains a `*`.
  func resolveMemberName(_ membership: inout MembershipOptions) throws(UsageError) {
    guard let names, tlsCredentials != nil, let first = names.patterns.first else { return }
    guard let name = membership.name else {
      if first.contains("*") { membership.namePattern = first } else { membership.name = first }
      return
    }
    guard !names.covers(name) else { return }
    throw UsageError(
      origin: "flag --name",
      reason: "'\(name)' does not match its certificate (\(names.text)): the other members would reject it; "
        + "`ignareo certs issue '\(name)'` creates one")
  }

  /// Loads the credentials. Blocks on file I/O.
  ///
  /// - Throws: a usage error that names the file and the cause.
  init(reading files: CredentialFiles) throws(UsageError) {
    tokens = try files.tokens.map { path throws(UsageError) in try Self.tokens(path) }
    guard let certificate = files.certificate, let key = files.key else {
      tls = nil
      names = nil
      hosts = []
      expiries = []
      tlsCredentials = nil
      return
    }
    let identityPEM = try Self.text(certificate) + "\n" + Self.text(key)
    let caBundle = try files.caBundle.map { path throws(UsageError) in try Self.text(path) }
    do throws(TLSFailure) {
      let identity = try TLSIdentity(pem: identityPEM, describedAs: "certificate in \(certificate)")
      let trustStore = try caBundle.map { text throws(TLSFailure) in try TLSTrustStore(pem: text) }
      tls = try TLSContext.server(
        as: identity, trusting: trustStore, requiresClientCertificate: tokens == nil,
        plaintextResponse: Self.plaintextResponse)
      names = identity.names
      hosts = identity.hosts
      let ca = trustStore.flatMap(identity.notAfter(ofIssuerIn:)).map { CertificateExpiry(.ca, seconds: $0) }
      expiries = [CertificateExpiry(.member, seconds: identity.notAfter), ca].compactMap(\.self)
    } catch {
      throw UsageError("\(error.text)")
    }
    tlsCredentials = caBundle.map { MemberRequestBuilder.TLSCredentials(caBundle: $0, certificate: identityPEM) }
  }

  private static func tokens(_ path: String) throws(UsageError) -> TokenList {
    let text = try text(path)
    do throws(TokenList.TokenFileError) { return try TokenList(text) } catch {
      throw UsageError("the tokens in \(path) cannot be used: \(error.text)")
    }
  }

  private static func text(_ path: String) throws(UsageError) -> String {
    do { return String(decoding: try File.contents(at: path, limit: maxFileBytes), as: UTF8.self) } catch {
      throw UsageError("\(path) cannot be read: \(error.reason)")
    }
  }

  /// The HTTP response to a client that sends plaintext to the TLS port.
  private static let plaintextResponse: [UInt8] = {
    let problem = Problem(
      status: 400, code: "tls_needed", title: "This port requires TLS",
      detail: "Use https:// instead of http://. With the CLI, pass --secure DIR, or --ca FILE and "
        + "IGNAREO_TOKEN.")
    let body = problem.json()
    return Array(
      ("HTTP/1.1 400 Bad Request\r\nContent-Type: application/problem+json\r\nContent-Length: \(body.count)\r\n"
        + "Connection: close\r\n\r\n").utf8) + body
  }()
}
