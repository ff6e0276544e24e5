import Glibc
import Loop
import Net
import Postgres
import Testing

@Suite(.serialized) struct PostgresClientTests {
  @Test("values of every kind make the round trip, directly and through pgbouncer")
  func values() async throws {
    let server = try PostgresServer()
    let large = Array(repeatElement(Array(UInt8.min...UInt8.max), count: 256).joined())
    for url in [server.url, try server.startPgbouncer()] {
      let client = try TestClient(url)
      let sql = "SELECT $1::int8, $2::int4, 300::int2, $3::text, $4::text, true, $5::bytea, $6::bytea"
      let slices = [large[1...2]] + Array(repeating: large[...], count: 128)
      let parameters: [PostgresValue] = [.integer(.min), .integer(-2), .text("é'"), .null, .bytes([]), .bytes(slices)]
      let row = try #require(await client.run([.init("SELECT 1"), .init(sql, parameters)]).rows.first)
      #expect([0, 1, 2, 4, 8].map(row.integer) == [.min, -2, 300, nil, nil])
      #expect(row.text(3) == "é'" && row.text(4) == nil && row.bool(5) == true && row.bytes(6) == [])
      let isEqual = row.bytes(7).map(Array.init) == slices.reduce(into: []) { $0 += $1 }
      #expect(isEqual)
      #expect(try await client.run([.init("SELECT generate_series(1, 5000)")]).rows.count == 5000)
      #expect(try await client.run([]) == PostgresResult())
      #expect(try await client.run([.init("DO $$BEGIN RAISE WARNING 'w'; RAISE NOTICE 'n'; END$$")]).warnings == ["w"])
    }
    withExtendedLifetime(server) {}
  }

  @Test("statements commit or roll back together, also when the commit itself fails")
  func atomicity() async throws {
    let server = try PostgresServer(authentication: .trust)
    let client = try TestClient(server.url)
    try await client.text("CREATE TABLE t (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
    let backend = try await client.text("SELECT pg_backend_pid()::text")
    let insert = PostgresStatement("INSERT INTO t VALUES (1)")
    for (second, state) in [(PostgresStatement("SELECT 1/0"), "22012"), (insert, "23505")] {
      let error = await #expect(throws: PostgresError.self) { try await client.run([insert, second]) }
      #expect(error?.sqlState == state)
    }
    #expect(try await client.failure("SELECT * FROM pg_authid").message.contains("grant"))
    #expect(try await client.text("SELECT pg_backend_pid()::text") == backend)
    #expect(try await client.failure("BEGIN").message.contains("open"))
    try await client.run([insert])
    #expect(try server.sql("SELECT count(*) FROM t") == "1")
  }

  @Test("clients that share pgbouncer's one server connection each get their own results, in order")
  func pooler() async throws {
    let server = try PostgresServer()
    let url = try server.startPgbouncer()
    let clients = [try TestClient(url), try TestClient(url)]
    try await withThrowingDiscardingTaskGroup { group in
      for number in 0..<100 {
        group.addTask {
          let result = try await clients[number % 2].run([.init("SELECT $1::int", [.integer(number)])])
          #expect(result.rows.first?.integer(0) == number)
        }
      }
    }
    #expect(try await TestClient(url + "?password=wrong").failure().isAuthenticationFailure)
    withExtendedLifetime(server) {}
  }

  @Test("an interrupted or timed-out request fails and is not resent, and the next request reconnects")
  func cutConnection() async throws {
    let server = try PostgresServer(authentication: .trust)
    let client = try TestClient(server.url)
    try await client.text("CREATE SEQUENCE sent")
    let cut = try await client.failure("SELECT nextval('sent'), pg_terminate_backend(pg_backend_pid())")
    #expect(cut.sqlState == "57P01")
    #expect(try await client.text("SELECT nextval('sent')::text") == "2")
    let late = try await client.failure("SELECT pg_sleep(600)", timeout: .milliseconds(100))
    #expect(late.sqlState == nil && late.message.contains("timed out"))
    #expect(try await client.text("SELECT 'again'") == "again")

    async let lost = client.failure("SELECT pg_sleep(601)")
    while try server.sql("SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(601)'") != "1" {}
    #expect(try await client.failure(timeout: .milliseconds(10)).message.contains("earlier request"))
    try server.stop(crash: true)
    #expect(try await lost.message.contains("connection lost"))
    #expect(try await client.failure().message.contains("127.0.0.1:\(server.port)"))
    try server.start()
    #expect(try await client.text("SELECT 'back'") == "back")
    client.loop.execute { client.client.close() }
    #expect(try await client.failure().message.contains("closed"))
    withExtendedLifetime(server) {}
  }

  @Test("the client skips replicas and dead hosts, and follows a promotion")
  func primary() async throws {
    let first = try PostgresServer()
    let second = try PostgresServer(replicaOf: first)
    let readOnly = try await TestClient(second.url).failure()
    #expect(readOnly.sqlState == "25006" && readOnly.message.contains("promote"))
    let client = try TestClient(PostgresServer.url(ports: [PostgresServer.freePort(), second.port, first.port]))
    #expect(try await client.text("SHOW port") == "\(first.port)")

    try first.sql("ALTER SYSTEM SET default_transaction_read_only = on; SELECT pg_reload_conf()")
    while try await client.text("SHOW transaction_read_only") != "on" {}
    #expect(try await client.failure("CREATE TABLE t ()").sqlState == "25006")
    #expect(try await client.failure().sqlState == nil, "one host is unreachable, so not all are known to be replicas")
    try second.promote()
    #expect(try await client.text("SHOW port") == "\(second.port)")
    withExtendedLifetime((first, second)) {}
  }

  @Test("an unresponsive host does not keep the client from trying other hosts, in the same request or the next")
  func silentHost() async throws {
    let server = try PostgresServer(authentication: .trust)
    let silent = try PostgresServer(replicaOf: server)
    // The kernel still accepts connections for a stopped process.
    let postmaster = try #require(pid_t(silent.sql("SELECT split_part(pg_read_file('postmaster.pid'), E'\\n', 1)")))
    kill(postmaster, SIGSTOP)
    defer {
      kill(postmaster, SIGCONT)
      withExtendedLifetime((server, silent)) {}
    }
    let url = PostgresServer.url(ports: [silent.port, server.port])
    #expect(try await TestClient(url + "?connect_timeout=1").text("SHOW port") == "\(server.port)")
    let client = try TestClient(url + "?connect_timeout=600")
    #expect(try await client.failure(timeout: .milliseconds(100)).message.contains("\(silent.port): timed out"))
    #expect(try await client.text("SHOW port") == "\(server.port)")
  }
}
