import Testing

@testable import Postgres

@Suite struct PostgresURLTests {
  private func parse(_ text: String, _ environment: [String: String] = [:]) throws -> PostgresURL {
    try PostgresURL(text, environment: environment)
  }

  @Test("all parts of a URL are read and percent-decoded, and the description has no password")
  func parts() throws {
    let url = try parse(
      "postgresql://a%40b:p%2F+%ff?x@one:1,[::1],two.example:3/d%20b?connect_timeout=7&application_name=x"
        + "&channel_binding=require&target_session_attrs=read-write")
    #expect(url.description == "postgres://a%40b@one:1,[::1]:5432,two.example:3/d%20b")
    #expect(url.password == Array("p/+".utf8) + [0xff] + "?x".utf8)
    #expect(url.connectTimeout == .seconds(7) && url.applicationName == "x" && url.channelBinding == .require)
    #expect(url.hosts[1].name == "::1")
  }

  @Test("the query overrides the URL, and the URL overrides the environment")
  func precedence() throws {
    let environment = ["PGPASSWORD": "outer", "PGUSER": "ann", "PGPORT": "6432"]
    #expect(try parse("postgres://a,b", environment).description == "postgres://ann@a:6432,b:6432/ann")
    #expect(try parse("postgres://h", environment).password == Array("outer".utf8))
    #expect(try parse("postgres://u:inner@h", environment).password == Array("inner".utf8))
    let url = try parse("postgres://u:inner@h/d?password=q&host=x,y&port=1,2&user=v&dbname=e", environment)
    #expect(url.description == "postgres://v@x:1,y:2/e" && url.password == Array("q".utf8))
  }

  @Test(
    "the last search_path in PGOPTIONS wins, in each syntax that the server accepts",
    arguments: [
      ("-c search_path=jobs", "jobs"), ("-csearch_path=a -c work_mem=1MB  --Search-Path=b,\\ c", "b, c"),
      ("-c statement_timeout=0", nil),
    ] as [(String, String?)])
  func searchPath(options: String, path: String?) throws {
    #expect(try parse("postgres://u@h", ["PGOPTIONS": options]).searchPath == path)
  }

  @Test("each host gets the first matching line of the password file, unless a password is given")
  func passwordFile() throws {
    let file = "# c:*:*:*:no\na:5432:d:other:no\na:*\na:5432:*:u:x\\:y\\\\\r\n\\:\\:1:7:d:u:six\na:*:*:*:late"
    let url = try parse("postgres://u@a,[::1]:7,c/d", ["HOME": "/h"])
    let passwords = url.hosts.map { url.withPassword(for: $0, from: Array(file.utf8)).password }
    #expect(passwords == ["x:y\\", "six", ""].map { Array($0.utf8) } && url.passwordFile == "/h/.pgpass")
    #expect(try parse("postgres://u@a", ["HOME": "/h", "PGPASSFILE": "f"]).passwordFile == "f")
    #expect(try parse("postgres://u:p@a?passfile=f").passwordFile == nil)
  }

  @Test(
    "sslmode and sslrootcert decide together what is verified",
    arguments: [
      ("", .prefer, nil), ("sslmode=require", .require, nil), ("sslmode=verify-full", .verifyFull, .system),
      ("sslrootcert=system", .verifyFull, .system), ("sslmode=require&sslrootcert=ca", .require, .file("ca")),
      ("sslmode=disable&sslrootcert=ca", .disable, nil), ("ssl=true", .require, nil),
      ("sslmode=disable&ssl=true", .require, nil), ("sslmode=verify-full&ssl=true", .verifyFull, .system),
      ("gssencmode=disable&sslsni=1&client_encoding=UTF8", .prefer, nil),
    ] as [(String, PostgresURL.SSLMode, PostgresURL.RootCertificates?)])
  func verification(query: String, mode: PostgresURL.SSLMode, roots: PostgresURL.RootCertificates?) throws {
    let url = try parse("postgres://u@h/d?\(query)")
    #expect(url.sslMode == mode && url.rootCertificates == roots)
  }

  @Test("an existing ~/.postgresql/root.crt is the default of sslrootcert")
  func defaultRoot() throws {
    func roots(_ query: String, home: String = "/h") throws -> PostgresURL.RootCertificates? {
      try PostgresURL("postgres://u@h?\(query)", environment: ["HOME": home]) { $0 == "/h/.postgresql/root.crt" }
        .rootCertificates
    }
    for query in ["", "sslmode=require", "ssl=true", "sslmode=verify-ca", "sslmode=verify-full"] {
      #expect(try roots(query) == .file("/h/.postgresql/root.crt"), "\(query)")
    }
    #expect(try roots("sslrootcert=ca") == .file("ca") && roots("sslrootcert=system") == .system)
    #expect(try roots("sslmode=disable") == nil && roots("sslmode=require", home: "/other") == nil)
  }

  @Test("~/.postgresql/root.crl is the default of sslcrl, which needs a CA file")
  func revocationFile() throws {
    func file(_ query: String) throws -> String? {
      try PostgresURL("postgres://u@h?\(query)", environment: ["HOME": "/h"]).revocationFile
        .map { "\($0.path) \($0.isDefault)" }
    }
    #expect(try file("sslrootcert=ca") == "/h/.postgresql/root.crl true")
    #expect(try file("sslrootcert=ca&sslcrl=own") == "own false")
    for query in ["", "sslrootcert=system", "sslrootcert=ca&sslmode=disable"] { #expect(try file(query) == nil) }
    #expect(throws: PostgresURL.Invalid.self) { try file("sslmode=verify-full&sslcrl=own") }
    #expect(try PostgresURL("postgres://u@h", environment: ["PGSSLCRL": "own"]).ignoredVariables == ["PGSSLCRL"])
  }

  @Test("a variable that asks for what the client does anyway is not reported as ignored")
  func ignoredVariables() throws {
    let environment = ["PGGSSENCMODE": "disable", "PGCLIENTENCODING": "UTF8", "PGSSLSNI": "0"]
    #expect(try parse("postgres://u@h", environment).ignoredVariables == ["PGSSLSNI"])
  }

  @Test(
    "the error for an invalid URL suggests a fix and does not contain the password",
    arguments: [
      ("mysql://u:secret@h", "postgres://"), ("postgres://u:secret@/d", "needs a host"), ("postgres://h", "PGUSER"),
      ("postgres://u:1/secret@h/d", "percent-encode"), ("postgres://u:a@secret@h/d", "percent-encode"),
      ("postgres://u:1/?secret@h/d", "unsupported parameter"), ("postgres://u@h:0", "65535"),
      ("postgres://u@[::1", "IPv6"), ("postgres://u@h?sslmode=yes", "verify-full"),
      ("postgres://u@h?option=-c", "sslrootcert"), ("postgres://u@h?sslkey=secret", "parameter, sslkey;"),
      ("postgres://u%00x@h", "NUL"), ("postgres://u@h?gssencmode=require", "parameter, gssencmode;"),
      ("postgres://u@h?client_encoding=latin1", "client_encoding"), ("postgres://u@h?ssl=false", "sslmode"),
      ("postgres://u@h?sslmode=verify-ca", "sslrootcert=FILE"), ("postgres://u@%2Frun", "Unix sockets"),
      ("postgres://u@h?sslmode=require&sslrootcert=system", "verify-full"),
      ("postgres://u@h?sslmode=disable&channel_binding=require", "needs TLS"),
      ("postgres://u@h?connect_timeout=soon", "seconds"), ("postgres://u@h?target_session_attrs=standby", "primary"),
    ])
  func invalid(text: String, fix: String) throws {
    let error = try #require(throws: PostgresURL.Invalid.self) { try parse(text) }
    #expect(error.text.contains(fix) && !error.text.contains("secret"), "\(error.text)")
  }
}
