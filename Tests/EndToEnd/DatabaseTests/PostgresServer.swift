import Certificates
import Foundation

/// A throwaway PostgreSQL server on a free loopback port. It has one database, `ignareo`, owned by the ordinary role
/// `ignareo`. All calls block.
///
/// The server and its files are removed with this object, or when the test process dies.
final class PostgresServer: Sendable {
  /// The method in pg_hba.conf.
  enum Authentication: String, Sendable {
    case trust, md5
    case scram = "scram-sha-256"
    case cleartext = "password"
  }

  struct Failure: Error, CustomStringConvertible {
    let description: String
  }

  static let password = "correct-horse"

  /// `initdb` takes more than a second of CPU time, so each server starts from a copy of its output.
  private static let template = Result {
    let directory = try ServerDirectory()
    try directory.run("initdb --no-sync --no-locale --encoding UTF8 --username postgres --wal-segsize 1 data")
    return directory
  }

  let port: UInt16
  private let directory: ServerDirectory

  /// The connection URL, with the password and without a query string.
  var url: String { Self.url(ports: [port]) }
  /// The CA certificate file of a server created with `tls`. The server's certificate is valid for `localhost` but not
  /// for `127.0.0.1`.
  var caFile: String { "\(directory.path)/ca.pem" }

  static func url(ports: [UInt16]) -> String {
    "postgres://ignareo:\(password)@\(ports.map { "127.0.0.1:\($0)" }.joined(separator: ","))/ignareo"
  }

  /// - Parameter settings: further lines of postgresql.conf.
  init(authentication: Authentication = .scram, tls: Bool = false, settings: [String] = []) throws {
    directory = try ServerDirectory()
    port = try Self.freePort()
    try directory.run("cp -a \(try Self.template.get().path)/data data")
    var lines = [
      "listen_addresses = '127.0.0.1'", "fsync = off", "shared_buffers = 16MB", "dynamic_shared_memory_type = mmap",
      "password_encryption = '\(authentication == .md5 ? "md5" : "scram-sha-256")'",
    ]
    if tls {
      let authority = TestAuthority()
      try directory.write(authority.certificate, to: "ca.pem")
      try directory.write(authority.issue(["DNS:localhost"]).text, to: "data/server.pem")
      lines += ["ssl = on", "ssl_cert_file = 'server.pem'", "ssl_key_file = 'server.pem'"]
    }
    try directory.write((lines + settings + [""]).joined(separator: "\n"), to: "data/postgresql.conf")
    try writeHostRules("host all all 127.0.0.1/32 \(authentication.rawValue)")
    try start()
    try sql("CREATE ROLE ignareo LOGIN PASSWORD '\(Self.password)'; CREATE DATABASE ignareo OWNER ignareo", "postgres")
  }

  /// Starts a streaming replica of `primary`.
  init(replicaOf primary: PostgresServer) throws {
    directory = try ServerDirectory()
    port = try Self.freePort()
    let source = "-h \(primary.directory.path) -p \(primary.port) -U postgres"
    try directory.run("pg_basebackup \(source) --no-sync --checkpoint fast --write-recovery-conf -D data")
    try start()
  }

  func start() throws {
    try directory.run("pg_ctl start --wait -D data -l server.log -o '-p \(port) -k \(directory.path)'")
  }

  /// - Parameter crash: skips the shutdown checkpoint, so that the next start runs crash recovery.
  func stop(crash: Bool = false) throws {
    try directory.run("pg_ctl stop --wait -D data -m \(crash ? "immediate" : "fast")")
  }

  func promote() throws { try directory.run("pg_ctl promote --wait -D data") }

  /// Runs statements as the superuser, each in its own transaction. Returns a line per row, with `|` between columns.
  @discardableResult
  func sql(_ statements: String, _ database: String = "ignareo") throws -> String {
    let script = "\(UUID()).sql"
    try directory.write(statements, to: script)
    let server = "-h \(directory.path) -p \(port) -U postgres"
    return try directory.run("PGCLIENTENCODING=UTF8 psql \(server) -XqAt -v ON_ERROR_STOP=1 -f \(script) \(database)")
  }

  /// Replaces the TCP rules in pg_hba.conf. They take effect at the next `start()`.
  func writeHostRules(_ rules: String) throws {
    try directory.write("local all all trust\nlocal replication all trust\n\(rules)\n", to: "data/pg_hba.conf")
  }

  /// Starts pgbouncer in transaction mode with one server connection, and returns the URL for connecting through it.
  func startPgbouncer() throws -> String {
    let poolerPort = try Self.freePort()
    try directory.write("\"ignareo\" \"\(Self.password)\"\n", to: "users.txt")
    try directory.write(
      """
      [databases]
      ignareo = host=127.0.0.1 port=\(port)
      [pgbouncer]
      listen_addr = 127.0.0.1
      listen_port = \(poolerPort)
      unix_socket_dir =
      auth_type = scram-sha-256
      auth_file = users.txt
      pool_mode = transaction
      default_pool_size = 1
      server_login_retry = 1
      logfile = pgbouncer.log
      pidfile = pgbouncer.pid

      """, to: "pgbouncer.ini")
    try directory.run(
      """
      pgbouncer --daemon --quiet pgbouncer.ini || exit
      for _ in $(seq 600); do grep -q 'process up' pgbouncer.log && exit; sleep 0.05; done
      exit 1
      """)
    return Self.url(ports: [poolerPort])
  }

  /// Returns a port that nothing listens on. The port is below the ephemeral range, so that another test's outgoing
  /// connection cannot take it while the server is stopped.
  static func freePort() throws -> UInt16 {
    for _ in 0..<100 {
      let port = UInt16.random(in: 20_000..<32_000)
      let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
      defer { close(descriptor) }
      var address = sockaddr_in()
      address.sin_family = sa_family_t(AF_INET)
      address.sin_port = port.bigEndian
      address.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
      let status = withUnsafeBytes(of: address) {
        bind(descriptor, $0.baseAddress!.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
      }
      if status == 0 { return port }
    }
    throw Failure(description: "no free loopback port")
  }
}
