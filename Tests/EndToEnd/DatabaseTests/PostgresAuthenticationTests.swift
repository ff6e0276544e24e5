import Certificates
import Foundation
import Postgres
import Testing

@Suite(.serialized) struct PostgresAuthenticationTests {
  private static let usesTLS = "SELECT ssl::text FROM pg_stat_ssl WHERE pid = pg_backend_pid()"

  @Test(
    "each password method accepts the right password and explains a wrong or missing one",
    arguments: [PostgresServer.Authentication.scram, .md5, .cleartext])
  func passwords(method: PostgresServer.Authentication) async throws {
    let server = try PostgresServer(authentication: method)
    defer { withExtendedLifetime(server) {} }
    let bare = "postgres://ignareo@127.0.0.1:\(server.port)/ignareo"
    let client = try TestClient(bare, environment: ["PGPASSWORD": PostgresServer.password])
    #expect(try await client.text("SELECT current_user::text") == "ignareo")
    for environment in [["PGPASSWORD": "hunter2"], [:]] {
      let error = try await TestClient(bare, environment: environment).failure()
      #expect(
        error.isAuthenticationFailure && error.message.contains("PGPASSWORD") && !error.message.contains("hunter2"))
    }
    #expect(try await TestClient(server.url + "x").failure().message.contains("create the database"))
    #expect(try await TestClient(server.url + "?sslmode=require").failure().message.contains("does not offer TLS"))
  }

  @Test("the client normalizes non-ASCII passwords (SASLprep) as the server does")
  func saslprep() async throws {
    let server = try PostgresServer()
    for password in ["pässwört密码", "I\u{ad}X\u{a0}Ａ", "a\u{a0}\u{7}", "a\u{a0}😀", "\u{ad}", "a\u{200b}b"] {
      try server.sql("ALTER ROLE ignareo PASSWORD '\(password)'")
      let client = try TestClient("postgres://ignareo@127.0.0.1:\(server.port)", environment: ["PGPASSWORD": password])
      #expect(try await client.text("SELECT 'in'") == "in")
    }
    withExtendedLifetime(server) {}
  }

  @Test("each sslmode encrypts and verifies as it does in libpq, and channel binding works")
  func tls() async throws {
    let server = try PostgresServer(tls: true)
    let otherCA = server.caFile + ".other"
    try TestAuthority("Other").certificate.write(toFile: otherCA, atomically: false, encoding: .utf8)
    let ca = "sslrootcert=\(server.caFile)"
    for (query, isEncrypted) in [
      ("", true), ("sslmode=disable", false), ("sslmode=allow", false),
      ("sslmode=require&channel_binding=disable", true),
      ("channel_binding=require", true), ("sslmode=verify-ca&\(ca)", true),
      ("sslmode=verify-full&host=localhost&channel_binding=require&\(ca)", true),
    ] {
      #expect(try await TestClient("\(server.url)?\(query)").text(Self.usesTLS) == "\(isEncrypted)", "\(query)")
    }
    for (query, cause) in [
      ("sslmode=verify-full&\(ca)", "not for 127.0.0.1"), ("sslmode=verify-ca&sslrootcert=\(otherCA)", "sslrootcert"),
      ("sslmode=require&sslrootcert=\(otherCA)", "sslrootcert"), ("sslrootcert=system&host=localhost", "sslrootcert"),
    ] {
      #expect(try await TestClient("\(server.url)?\(query)").failure().message.contains(cause), "\(query)")
    }
    #expect(throws: PostgresError.self) { try TestClient("\(server.url)?\(ca).missing") }

    let home = server.caFile + ".home"
    try FileManager.default.createDirectory(atPath: "\(home)/.postgresql", withIntermediateDirectories: true)
    try FileManager.default.copyItem(atPath: otherCA, toPath: "\(home)/.postgresql/root.crt")
    let distrusting = try TestClient("\(server.url)?ssl=true", environment: ["HOME": home])
    #expect(try await distrusting.failure().message.contains(".postgresql/root.crt"))

    let large = [UInt8](repeating: 7, count: 8 << 20)
    let echo = try await TestClient(server.url).run([.init("SELECT $1::bytea", [.bytes([large[...]])])])
    #expect(echo.rows.first?.bytes(0)?.count == large.count)

    for (rule, mode, isEncrypted) in [("hostssl", "allow", true), ("hostnossl", "prefer", false)] {
      try server.stop()
      try server.writeHostRules("\(rule) all all 127.0.0.1/32 scram-sha-256")
      try server.start()
      #expect(try await TestClient("\(server.url)?sslmode=\(mode)").text(Self.usesTLS) == "\(isEncrypted)")
    }
    #expect(try await TestClient("\(server.url)?sslmode=require").failure().message.contains("pg_hba.conf"))
    withExtendedLifetime(server) {}
  }
}
