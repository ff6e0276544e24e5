import Clockwork
import Flags
import Gossip
import Loop
import Net
import TLS

/// What the files of a lock hold, read together: a change that does not fit together takes no effect.
struct LockContents: Sendable {
  private static let fileBytes = 1 << 20

  let tls: TLSContext?
  /// Whom the certificate is for.
  let names: CertifiedNames?
  let hosts: [String]
  let expiries: [CertificateExpiry]
  let proof: MemberCalls.Proof?
  let tokens: TokenList?

  /// Of a member that is open.
  init() { (tls, names, hosts, expiries, proof, tokens) = (nil, nil, [], [], nil, nil) }

  func hasExpired(at now: Timestamp) -> Bool { expiries.contains { $0.kind == .member && $0.time <= now } }

  /// Others let a member in by the name that its certificate says.
  func name(_ membership: inout MembershipOptions) throws(UsageError) {
    guard let names, proof != nil, let first = names.patterns.first else { return }
    guard let name = membership.name else {
      if first.contains("*") { membership.namePattern = first } else { membership.name = first }
      return
    }
    guard !names.cover(name) else { return }
    throw UsageError(
      origin: "flag --name",
      why: "'\(name)' does not match its certificate (\(names.text)): the other members would reject it; "
        + "`ignareo certs issue '\(name)'` creates one")
  }

  /// Blocks for as long as the files are read.
  ///
  /// - Throws: a usage error that names file and cause.
  init(reading files: LockFiles) throws(UsageError) {
    tokens = try files.tokens.map { path throws(UsageError) in try Self.tokens(path) }
    guard let certificate = files.certificate, let key = files.key else {
      (tls, names, hosts, expiries, proof) = (nil, nil, [], [], nil)
      return
    }
    let own = try Self.text(certificate) + "\n" + Self.text(key)
    let believed = try files.authorities.map { path throws(UsageError) in try Self.text(path) }
    do throws(TLSFailure) {
      let identity = try TLSIdentity(pem: own, called: "certificate in \(certificate)")
      let authorities = try believed.map { text throws(TLSFailure) in try TLSAuthorities(pem: text) }
      tls = try TLSContext.server(
        as: identity, believing: authorities, clientsMustShow: tokens == nil, answerToOthers: Self.answerToPlain)
      (names, hosts) = (identity.names, identity.hosts)
      let ca = authorities.flatMap(identity.notAfter(ofIssuerIn:)).map { CertificateExpiry(.ca, seconds: $0) }
      expiries = [CertificateExpiry(.member, seconds: identity.notAfter), ca].compactMap(\.self)
    } catch {
      throw UsageError("\(error.text)")
    }
    proof = believed.map { MemberCalls.Proof(authorities: $0, certificate: own) }
  }

  private static func tokens(_ path: String) throws(UsageError) -> TokenList {
    let text = try text(path)
    do throws(TokenList.Flaw) { return try TokenList(text) } catch {
      throw UsageError("the tokens in \(path) cannot be used: \(error.text)")
    }
  }

  private static func text(_ path: String) throws(UsageError) -> String {
    do { return String(decoding: try File.contents(at: path, limit: fileBytes), as: UTF8.self) } catch {
      throw UsageError("\(path) cannot be read: \(error.reason)")
    }
  }

  private static let answerToPlain: [UInt8] = {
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
