package import Flags
package import Gossip
import Loop
package import Net
import TLS

/// The directory of a cluster's private CA. It contains the CA bundle and key, the gossip key (the shared key that
/// encrypts gossip), the API tokens, and a subdirectory of credentials for each member (a process in the cluster).
/// `ignareo certs` and `ignareo token` write it.
package struct CADirectory: Sendable {
  private typealias Name = CredentialFileName
  /// The file that holds the current CA's certificate, cross-signed by the previous CA. It is appended to each member
  /// certificate, so that members that trust only the previous CA can verify the chain.
  private static let crossSigned = "vouched.pem"
  private static let tokenFileHeader =
    "# ROLE NAME DIGEST. Written by `ignareo token`; members read it again on SIGHUP.\n"

  package let path: String

  // MARK: Creating and locating

  /// Creates the directory with a new CA, a gossip key and one token per access role (`read`, `submit` and `operate`).
  /// Each token is also saved in its own `ROLE.token` file.
  package init(creatingAt path: String) throws(UsageError) {
    self.path = path
    guard !Directory.exists("\(path)/\(Name.caKey)") else {
      throw UsageError(origin: "DIR", reason: "\(path) already contains a CA; `ignareo certs rotate` replaces it")
    }
    try Self.createDirectory(path)
    let ca = try Self.generateCA()
    try write(ca.certificate, Name.caBundle)
    try write(GossipKey.generate().base64 + "\n", Name.gossipKey)
    var tokens = Self.tokenFileHeader
    for role in AccessRole.allCases {
      let token = AccessToken.generate()
      tokens += TokenList.line(token, name: role.rawValue, role: role)
      try write(token.text + "\n", "\(role.rawValue).token")
    }
    try write(tokens, Name.tokens)
    // The CA key marks the directory as initialized. Write it last, so that an interrupted run can be repeated.
    try write(ca.key, Name.caKey)
  }

  /// Locates an existing CA directory.
  ///
  /// - Parameter given: the path from `--secure`, or nil to search. The search uses the working directory if that
  ///   contains a CA. If it does not, exactly one of its subdirectories must contain a CA.
  package init(finding given: String?) throws(UsageError) {
    func containsCA(_ path: String) -> Bool { Directory.exists("\(path)/\(Name.caKey)") }
    if let given {
      guard containsCA(given) else {
        throw UsageError(
          origin: "flag --secure", reason: "\(given) contains no CA: `ignareo certs init \(given)` creates one")
      }
      path = given
      return
    }
    let found = containsCA(".") ? ["."] : Self.directories(in: ".").filter(containsCA)
    guard let first = found.first, found.count == 1 else {
      throw UsageError(
        found.isEmpty
          ? "no CA found here: create one with `ignareo certs init DIR`, or specify one with --secure DIR"
          : "\(found.joined(separator: " and ")) each contain a CA: choose one with --secure DIR")
    }
    path = first
  }

  // MARK: Members

  /// Issues a member certificate and writes the member's credentials directory.
  ///
  /// - Parameters:
  ///   - member: the member's name, or a pattern with one `*`, such as `node-*`, for a certificate that several members
  ///     share.
  ///   - hosts: additional host names and IP addresses that clients connect to.
  /// - Returns: the path of the credentials directory, to be copied to the member.
  package func issue(to member: String, hosts: [String]) throws(UsageError) -> String {
    guard !member.isEmpty, member.utf8.count <= 128, member.filter({ $0 == "*" }).count <= 1,
      member.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7f && $0 != UInt8(ascii: "/") }), !member.hasPrefix(".")
    else {
      throw UsageError(
        origin: "NAME",
        reason: "'\(member)' is not a valid member name: 1 to 128 bytes, no whitespace or '/', at most one '*'")
    }
    var all = ["localhost", "127.0.0.1", "::1"] + hosts
    if Self.isHost(member) { all.insert(member, at: 0) }
    for host in hosts where !Self.isHost(host) && SocketAddress(ip: host, port: 0) == nil {
      throw UsageError(origin: "flag --host", reason: "'\(host)' is not a host name or an address (without a port)")
    }
    return try issue(member, all, try loadCA())
  }

  private func issue(_ member: String, _ hosts: [String], _ ca: CertificateAuthority) throws(UsageError)
    -> String
  {
    let name = String(member.map { $0 == "*" ? "any" : String($0) }.joined())
    let directory = "\(path)/\(name)"
    let previousNames = readIfPresent("\(name)/\(Name.certificate)").flatMap { try? TLSIdentity.names(in: $0) }
    if let existingMember = previousNames?.members.patterns.first, existingMember != member {
      throw UsageError(
        origin: "NAME", reason: "the directory \(directory) belongs to '\(existingMember)'; move it first")
    }
    // Keep the previous certificate's hosts, so that a renewal does not have to repeat them.
    let all = hosts + (previousNames?.hosts ?? []).filter { !hosts.contains($0) }
    try Self.createDirectory(directory)
    let issued = try Self.withUsageError { () throws(TLSFailure) in try ca.issue(to: member, hosts: all) }
    try write(issued.key, "\(name)/\(Name.key)")
    try write(issued.certificate + (readIfPresent(Self.crossSigned) ?? ""), "\(name)/\(Name.certificate)")
    for file in [Name.caBundle, Name.gossipKey, Name.tokens] {
      try write(try readRequired(file), "\(name)/\(file)")
    }
    return directory
  }

  /// Replaces the CA and reissues every member's certificate. A member with an old certificate and one with a new
  /// certificate still trust each other, so the new credentials can be deployed in any order.
  ///
  /// - Returns: the paths of the members' credentials directories.
  package func rotate() throws(UsageError) -> [String] {
    let old = try loadCA()
    let next = try Self.generateCA()
    let crossSigned = try Self.withUsageError { () throws(TLSFailure) in try old.crossSign(for: next) }
    try write(next.certificate + old.certificate, Name.caBundle)
    try write(crossSigned, Self.crossSigned)
    try write(next.key, Name.caKey)
    var directories: [String] = []
    for directory in memberDirectories {
      guard let certificate = readIfPresent("\(directory)/\(Name.certificate)"),
        let key = readIfPresent("\(directory)/\(Name.key)")
      else {
        continue
      }
      let identity = try Self.withUsageError { () throws(TLSFailure) in
        try TLSIdentity(pem: certificate + key, describedAs: "certificate in \(path)/\(directory)")
      }
      guard let member = identity.names.patterns.first else { continue }
      directories.append(try issue(member, identity.hosts, next))
    }
    return directories
  }

  // MARK: Gossip keys

  package var gossipKeyFile: String { "\(path)/\(Name.gossipKey)" }

  /// Replaces the gossip key file in the CA directory and in every member's subdirectory.
  package func write(_ keyring: Keyring) throws(UsageError) {
    try write(keyring.fileText, Name.gossipKey)
    for directory in memberDirectories { try write(keyring.fileText, "\(directory)/\(Name.gossipKey)") }
  }

  // MARK: Tokens

  /// Generates an API token and adds its digest to the token file in the CA directory and in every member's
  /// subdirectory.
  ///
  /// - Returns: the token and its name. The token itself is not stored anywhere.
  package func addToken(_ role: AccessRole, named given: String?) throws(UsageError) -> (
    token: AccessToken, name: String
  ) {
    let file = try readRequired(Name.tokens)
    let list = try Self.parseTokens(file)
    if let given {
      guard TokenList.isValidName(given) else {
        throw UsageError(
          origin: "flag --name", reason: "'\(given)' is not a valid name: 1 to 64 characters, no whitespace")
      }
      guard !list.has(given) else {
        throw UsageError(origin: "flag --name", reason: "a token named '\(given)' already exists")
      }
    }
    let unusedName = (1...).lazy.map { "\(role.rawValue)-\($0)" }.first { !list.has($0) }
    let name = given ?? unusedName ?? role.rawValue
    let token = AccessToken.generate()
    let line = TokenList.line(token, name: name, role: role)
    try writeTokens(file + (file.hasSuffix("\n") ? "" : "\n") + line)
    return (token, name)
  }

  package func removeToken(named name: String) throws(UsageError) {
    let file = try readRequired(Name.tokens)
    guard try Self.parseTokens(file).has(name) else {
      throw UsageError(origin: "NAME", reason: "no token is named '\(name)'")
    }
    let lines = file.split(separator: "\n", omittingEmptySubsequences: false)
    let remaining = lines.filter { $0.split(whereSeparator: \.isWhitespace).dropFirst().first.map(String.init) != name }
    guard (try? Self.parseTokens(remaining.joined(separator: "\n"))) != nil else {
      throw UsageError(origin: "NAME", reason: "'\(name)' is the last token: create another one first")
    }
    try writeTokens(remaining.joined(separator: "\n"))
  }

  /// Returns the role and name of each token.
  package func tokens() throws(UsageError) -> [Caller] { try Self.parseTokens(try readRequired(Name.tokens)).callers }

  private static func parseTokens(_ text: String) throws(UsageError) -> TokenList {
    do throws(TokenList.TokenFileError) { return try TokenList(text) } catch {
      throw UsageError("\(Name.tokens): \(error.text)")
    }
  }

  private func writeTokens(_ text: String) throws(UsageError) {
    // Validate the text first, so that members never get a token file that they would reject.
    _ = try Self.parseTokens(text)
    try write(text, Name.tokens)
    for directory in memberDirectories { try write(text, "\(directory)/\(Name.tokens)") }
  }

  // MARK: Files

  /// The names of the members' subdirectories, sorted.
  private var memberDirectories: [String] {
    Self.directories(in: path).filter { Directory.exists("\(path)/\($0)/\(Name.certificate)") }
  }

  private static func directories(in path: String) -> [String] {
    ((try? Directory.names(in: path)) ?? []).filter { !$0.hasPrefix(".") }.sorted()
  }

  private static func createDirectory(_ path: String) throws(UsageError) {
    do { try Directory.create(path) } catch {
      throw UsageError("the directory \(path) cannot be created: \(error.reason)")
    }
  }

  private func write(_ text: String, _ name: String) throws(UsageError) {
    do throws(FileError) { try AtomicFile.write(Array(text.utf8), to: "\(path)/\(name)") } catch {
      throw UsageError("\(path)/\(name) cannot be written: \(error)")
    }
  }

  private func readIfPresent(_ name: String) -> String? { try? readRequired(name) }

  private func readRequired(_ name: String) throws(UsageError) -> String {
    do { return String(decoding: try File.contents(at: "\(path)/\(name)"), as: UTF8.self) } catch {
      throw UsageError("\(path)/\(name) cannot be read: \(error.reason)")
    }
  }

  private func loadCA() throws(UsageError) -> CertificateAuthority {
    let certificate = try readRequired(Name.caBundle)
    let key = try readRequired(Name.caKey)
    return try Self.withUsageError { () throws(TLSFailure) in
      try CertificateAuthority(certificate: certificate, key: key)
    }
  }

  /// Generates a CA. Its subject name gets a random suffix: verifiers look up an issuer by name, so the old and new CA
  /// of a rotation need different names.
  private static func generateCA() throws(UsageError) -> CertificateAuthority {
    let suffix = String(UInt32.random(in: .min ... .max), radix: 36)
    return try withUsageError { () throws(TLSFailure) in try CertificateAuthority(named: "Ignareo cluster \(suffix)") }
  }

  private static func withUsageError<Value>(_ body: () throws(TLSFailure) -> Value) throws(UsageError) -> Value {
    do throws(TLSFailure) { return try body() } catch { throw UsageError(error.text) }
  }

  /// Returns whether `text` has the syntax of a DNS host name.
  private static func isHost(_ text: String) -> Bool {
    !text.isEmpty && text.utf8.count <= 253 && !text.hasPrefix("-") && !text.hasPrefix(".")
      && text.utf8.allSatisfy { byte in
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
          UInt8(ascii: "0")...UInt8(ascii: "9"):
          true
        default: byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".")
        }
      }
  }
}
