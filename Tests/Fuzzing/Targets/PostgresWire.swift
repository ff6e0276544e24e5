import Postgres

/// Fuzzes the PostgreSQL client, using the input as a connection URL, its options, a password file, and the server's
/// byte stream. A valid URL's description must name the same hosts, user and database. A session's effects must not
/// depend on how the bytes are chunked, and no effect may follow a failure.
func fuzzPostgresWire(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  if let url = try? PostgresURL(String(decoding: bytes, as: UTF8.self), environment: [:]) {
    let again = unwrap(try? PostgresURL(url.description, environment: [:]), "the description is not a valid URL")
    require(again.hosts == url.hosts && again.user == url.user && again.database == url.database, "another URL")
  }
  var configured = url.withPassword(for: url.hosts[0], from: bytes)
  configured.options = String(decoding: bytes, as: UTF8.self)
  require(configured.searchPath?.isEmpty != true, "an empty search path")
  // The caller reacts to effects between reads, so every chunking must end a read at each message boundary.
  let messages = frames(bytes)
  let effects = [Chunking.whole, .uneven, .single].map { run(messages.flatMap($0.chunks)) }
  require(effects[0] == effects[1] && effects[0] == effects[2], "the effects depend on the split")
  _ = run([bytes])
  return 0
}

private func frames(_ bytes: [UInt8]) -> [[UInt8]] {
  var frames: [[UInt8]] = []
  var rest: ArraySlice<UInt8> = bytes[...]
  while !rest.isEmpty {
    let length = 1 + rest.dropFirst().prefix(4).reduce(0) { $0 << 8 | Int($1) }
    frames.append(Array(rest.prefix(length)))
    rest = rest.dropFirst(length)
  }
  return frames
}

private let url = try! PostgresURL("postgres://u:p@h/d", environment: [:])

private func run(_ reads: [[UInt8]]) -> [PostgresSession.Effect] {
  var session = PostgresSession(url, encryption: .none, isLoopback: true, nonce: [0, 0, 0])
  var all: [PostgresSession.Effect] = []
  var inputs = reads.reversed().map(PostgresSession.Input.received) + [.connected]
  while let input = inputs.popLast() {
    var effects: [PostgresSession.Effect] = []
    session.handle(input, into: &effects)
    for effect in effects {
      if case .failed? = all.last { require(false, "an effect after the failure") }
      all.append(effect)
      switch effect {
      case .deriveKey: inputs.append(.keyDerived([1]))
      case .ready, .completed: inputs.append(.execute([PostgresStatement("a"), PostgresStatement("b")]))
      case .send, .startTLS, .failed: break
      }
      guard case .completed(.success(let result)) = effect else { continue }
      for row in result.rows { for column in -1..<4 { _ = (row.integer(column), row.text(column), row.bool(column)) } }
    }
  }
  return all
}
