import HTTP

/// A PostgreSQL connection URL in libpq's format: `postgres://user:password@host:port,host:port/database?name=value`.
package struct PostgresURL: Sendable, CustomStringConvertible {
  /// The error for an invalid connection URL.
  package struct Invalid: Error, Sendable, Equatable {
    /// The error message. It never quotes the URL, because any part of a malformed URL may be the password.
    package let text: String
  }

  package struct Host: Sendable, Hashable, CustomStringConvertible {
    /// The host name or IP address, without brackets.
    package let name: String
    package let port: UInt16

    package var description: String { name.contains(":") ? "[\(name)]:\(port)" : "\(name):\(port)" }
  }

  package enum SSLMode: String, Sendable, CaseIterable {
    case disable, allow, prefer, require
    case verifyCA = "verify-ca"
    case verifyFull = "verify-full"
  }

  package enum ChannelBinding: String, Sendable, CaseIterable { case disable, prefer, require }

  /// The CAs that the server's certificate is verified against.
  package enum RootCertificates: Sendable, Equatable {
    case system
    case file(String)
  }

  /// A file of certificate revocation lists (CRLs).
  package struct RevocationFile: Sendable, Equatable {
    package let path: String
    /// libpq's default applies only while it exists.
    package let isDefault: Bool
  }

  /// The hosts to try. The list is never empty.
  package private(set) var hosts: [Host]
  package let user: String
  package let database: String
  package let sslMode: SSLMode
  /// The trusted CAs, or nil if the server's certificate is not verified.
  package let rootCertificates: RootCertificates?
  /// Nil unless the CAs come from a file, as in libpq.
  package let revocationFile: RevocationFile?
  package let channelBinding: ChannelBinding
  /// The connect timeout per host, or nil if `connect_timeout` is not set to a positive number.
  package let connectTimeout: Duration?
  let applicationName: String
  /// The password, which need not be UTF-8. It is empty if none was given.
  private(set) var password: [UInt8]
  /// The path of a password file in the format of `~/.pgpass`. It is nil if a password was given, or if no path is
  /// configured and `HOME` is not set.
  package let passwordFile: String?
  /// Command-line options for the server, such as `-c search_path=jobs`.
  package var options: String?
  /// The libpq environment variables that are set but that this client ignores.
  package private(set) var ignoredVariables: [String]

  /// The URL without its password and query parameters.
  package var description: String {
    let hosts = hosts.map(\.description).joined(separator: ",")
    return "postgres://\(PercentEncoding.encoded(user))@\(hosts)/\(PercentEncoding.encoded(database))"
  }

  /// The environment variables that `init` reads.
  package static var variables: [String] {
    ConnectionKeywords.variables.values.compactMap(\.self) + ConnectionKeywords.ignoredVariables + ["USER", "HOME"]
  }

  /// Parses a connection URL.
  ///
  /// - Parameters:
  ///   - environment: the environment variables. libpq's variables, such as `PGPASSWORD`, supply defaults for
  ///     parameters that the URL omits.
  ///   - fileExists: finds libpq's default for `sslrootcert`, which applies only if it exists.
  package init(
    _ text: String, environment: [String: String], fileExists: (String) -> Bool = { _ in false }
  ) throws(Invalid) {
    let keywords = try ConnectionKeywords(url: text, environment: environment)
    hosts = try Self.hosts(keywords["host"] ?? "", ports: keywords["port"] ?? "")
    guard let user = keywords["user"] ?? environment["USER"] else {
      throw Invalid(text: "the URL names no user; write postgres://USER@HOST/DATABASE, or set PGUSER")
    }
    self.user = user
    database = keywords["dbname"] ?? user
    password = keywords.bytes("password")
    passwordFile = password.isEmpty ? keywords["passfile"] ?? environment["HOME"].map { "\($0)/.pgpass" } : nil
    options = keywords["options"]
    ignoredVariables = ConnectionKeywords.ignoredVariables(in: environment)
    applicationName = keywords["application_name"] ?? "ignareo"
    channelBinding = try Self.choice("channel_binding", in: keywords) ?? .prefer
    let directory = environment["HOME"].map { "\($0)/.postgresql" }
    let defaultRoot = directory.map { "\($0)/root.crt" }.flatMap { fileExists($0) ? $0 : nil }
    (sslMode, rootCertificates) = try Self.tls(keywords, defaultRoot: defaultRoot)
    if case .file = rootCertificates {
      revocationFile =
        keywords["sslcrl"].map { RevocationFile(path: $0, isDefault: false) }
        ?? directory.map { RevocationFile(path: "\($0)/root.crl", isDefault: true) }
    } else {
      revocationFile = nil
      if let path = keywords["sslcrl"] {
        guard path == environment["PGSSLCRL"] else { throw Invalid(text: "sslcrl needs TLS with sslrootcert=FILE") }
        ignoredVariables.append("PGSSLCRL")
      }
    }
    if channelBinding == .require, sslMode == .disable {
      throw Invalid(text: "channel_binding=require needs TLS; remove sslmode=disable")
    }
    guard let seconds = Int32(keywords["connect_timeout"] ?? "0") else {
      throw Invalid(text: "connect_timeout must be an integer number of seconds")
    }
    connectTimeout = seconds > 0 ? .seconds(seconds) : nil
    guard ["any", "read-write", "primary"].contains(keywords["target_session_attrs"] ?? "any") else {
      throw Invalid(text: "target_session_attrs must be any, read-write or primary, because the client writes")
    }
  }

  /// Returns a copy that lists only `host`.
  package func restricted(to host: Host) -> PostgresURL {
    var url = self
    url.hosts = [host]
    return url
  }

  /// Returns a copy with the password that the password file lists for `host`. The copy's password is empty if no line
  /// matches.
  ///
  /// - Parameter file: the contents of `passwordFile`.
  package func withPassword(for host: Host, from file: [UInt8]) -> PostgresURL {
    var url = self
    url.password = PasswordFile.password(in: file, for: [host.name, "\(host.port)", database, user]) ?? []
    return url
  }

  /// The value that `options` sets for the server's `search_path`, such as `jobs` for `-c search_path=jobs`; nil if it
  /// sets none.
  package var searchPath: String? {
    let words = Array((options ?? "").utf8).split(atUnescaped: Array(" \t\n\r".utf8))
    return words.compactMap { word in
      let parts = String(decoding: word, as: UTF8.self).split(separator: "=", maxSplits: 1)
      let name = parts.first?.lowercased() ?? ""
      return parts.count == 2 && ["search_path", "search-path"].contains(where: name.hasSuffix) ? String(parts[1]) : nil
    }.last
  }

  private static func tls(_ keywords: ConnectionKeywords, defaultRoot: String?) throws(Invalid) -> (
    SSLMode, RootCertificates?
  ) {
    let mode: SSLMode? = try choice("sslmode", in: keywords)
    switch (keywords["sslrootcert"] ?? defaultRoot, mode) {
    case ("system", nil), ("system", .verifyFull), (nil, .verifyFull): return (.verifyFull, .system)
    case ("system", _):
      throw Invalid(text: "sslrootcert=system needs sslmode=verify-full, because public CAs sign for anyone")
    case (nil, .verifyCA): throw Invalid(text: "sslmode=verify-ca needs a CA; add sslrootcert=FILE")
    case (_, .disable): return (.disable, nil)
    case (let file, _): return (mode ?? .prefer, file.map(RootCertificates.file))
    }
  }

  /// Parses the parameter `name` as one of the cases of an enum. Returns nil if the parameter is not set.
  private static func choice<Choice: RawRepresentable<String> & CaseIterable>(
    _ name: String, in keywords: ConnectionKeywords
  ) throws(Invalid) -> Choice? {
    guard let value = keywords[name] else { return nil }
    if let choice = Choice(rawValue: value) { return choice }
    throw Invalid(text: "\(name) must be one of \(Choice.allCases.map(\.rawValue).joined(separator: ", "))")
  }

  /// Parses comma-separated lists of host names and ports. A single port applies to all hosts.
  private static func hosts(_ names: String, ports: String) throws(Invalid) -> [Host] {
    let names = names.split(separator: ",", omittingEmptySubsequences: false)
    let ports = ports.split(separator: ",", omittingEmptySubsequences: false)
    guard names.count <= PostgresLimits.maxHosts else {
      throw Invalid(text: "the URL names more than \(PostgresLimits.maxHosts) hosts")
    }
    guard ports.count == 1 || ports.count == names.count else {
      throw Invalid(text: "the URL names \(names.count) hosts but \(ports.count) ports")
    }
    var hosts: [Host] = []
    for (index, name) in names.enumerated() {
      guard !name.isEmpty, !name.hasPrefix("/") else {
        throw Invalid(text: "the URL needs a host, as in postgres://USER@HOST/DATABASE; Unix sockets are not supported")
      }
      let port = ports[ports.count == 1 ? 0 : index]
      guard let number = port.isEmpty ? 5432 : UInt16(port), number > 0 else {
        throw Invalid(text: "a port is not a number from 1 to 65535; \(ConnectionKeywords.encodingAdvice)")
      }
      guard name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-._:".contains($0)) }) else {
        throw Invalid(text: "a host is not a valid name or IP address; \(ConnectionKeywords.encodingAdvice)")
      }
      hosts.append(Host(name: String(name), port: number))
    }
    return hosts
  }
}
