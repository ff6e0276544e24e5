/// Encodes messages from the client to the server, in protocol version 3.0 (PostgreSQL manual, "Message Formats").
enum FrontendMessage {
  /// The SSLRequest message, which the protocol identifies by a fixed code instead of a type byte.
  static let sslRequest = message(nil) { $0.appendInteger(80_877_103, bytes: 4) }

  /// Encodes the StartupMessage. It uses only parameters that the pgbouncer connection pooler accepts, except that
  /// `options` is added if the URL sets it.
  static func startup(_ url: PostgresURL) -> [UInt8] {
    message(nil) { bytes in
      // The protocol version is 3.0, with the major version in the high 16 bits.
      bytes.appendInteger(3 << 16, bytes: 4)
      let parameters = [
        "user", url.user, "database", url.database, "application_name", url.applicationName, "client_encoding", "UTF8",
      ]
      let options = url.options.map { ["options", $0] } ?? []
      for text in parameters + options + [""] { bytes.appendString(text) }
    }
  }

  static func password(_ password: [UInt8]) -> [UInt8] { message("p") { $0 += password + [0] } }

  static func saslInitialResponse(mechanism: String, _ response: String) -> [UInt8] {
    message("p") { bytes in
      bytes.appendString(mechanism)
      bytes.appendLengthPrefixed { $0 += response.utf8 }
    }
  }

  static func saslResponse(_ response: String) -> [UInt8] { message("p") { $0 += response.utf8 } }

  /// Encodes Parse, Bind and Execute for each statement, and then a single Sync. The server runs all statements before
  /// a Sync as one transaction.
  ///
  /// Prepared statements and portals are unnamed. Named ones could not be reused, because a connection pooler may use a
  /// different server connection for each transaction.
  static func transaction(_ statements: [PostgresStatement]) throws(PostgresError) -> [UInt8] {
    // This is an upper bound on the encoded size: 5 bytes for Sync, and an overhead of at most 40 bytes per statement
    // and 6 per parameter.
    let size = statements.reduce(5) { $1.parameters.reduce($0 + $1.sql.utf8.count + 40) { $0 + 6 + maximumSize($1) } }
    guard size <= PostgresLimits.maxPayloadBytes,
      statements.allSatisfy({ $0.parameters.count <= PostgresLimits.maxParameters })
    else {
      throw PostgresError(
        message: "a request may have \(PostgresLimits.maxPayloadBytes >> 20) MiB, and "
          + "\(PostgresLimits.maxParameters) parameters per statement")
    }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(size)
    for statement in statements {
      bytes.appendMessage("P") { bytes in
        // The empty name selects the unnamed prepared statement.
        bytes.appendString("")
        bytes.appendString(statement.sql)
        bytes.appendInteger(0, bytes: 2)  // No parameter types.
      }
      bytes.appendMessage("B") { bind(statement.parameters, into: &$0) }
      bytes.appendMessage("E") { bytes in
        bytes.appendString("")
        bytes.appendInteger(0, bytes: 4)  // No row limit.
      }
    }
    bytes.appendMessage("S") { _ in }
    return bytes
  }

  /// Appends the body of a Bind message for the unnamed portal and the unnamed statement.
  private static func bind(_ parameters: [PostgresValue], into bytes: inout [UInt8]) {
    let textFormat = 0
    let binaryFormat = 1
    bytes.appendString("")
    bytes.appendString("")
    bytes.appendInteger(parameters.count, bytes: 2)
    for parameter in parameters {
      let format = if case .bytes = parameter { binaryFormat } else { textFormat }
      bytes.appendInteger(format, bytes: 2)
    }
    bytes.appendInteger(parameters.count, bytes: 2)
    for parameter in parameters {
      switch parameter {
      case .null: bytes.appendInteger(-1, bytes: 4)
      case .text(let text): bytes.appendLengthPrefixed { $0 += text.utf8 }
      case .integer(let number): bytes.appendLengthPrefixed { $0 += String(number).utf8 }
      case .bytes(let slices): bytes.appendLengthPrefixed { for slice in slices { $0 += slice } }
      }
    }
    // Request all result columns in binary format. A single format code applies to every column.
    bytes.appendInteger(1, bytes: 2)
    bytes.appendInteger(binaryFormat, bytes: 2)
  }

  private static func maximumSize(_ value: PostgresValue) -> Int {
    switch value {
    case .null: 0
    case .text(let text): text.utf8.count
    case .integer: 20
    case .bytes(let slices): slices.reduce(0) { $0 + $1.count }
    }
  }

  private static func message(_ type: Unicode.Scalar?, _ body: (inout [UInt8]) -> Void) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.appendMessage(type, body)
    return bytes
  }
}

extension [UInt8] {
  /// Appends the type byte, if any, the length and the body. The length includes its own four bytes.
  fileprivate mutating func appendMessage(_ type: Unicode.Scalar?, _ body: (inout [UInt8]) -> Void) {
    if let type { append(UInt8(ascii: type)) }
    appendLengthPrefixed(plus: 4, body)
  }

  /// Appends a 4-byte length and then the bytes that `body` writes. The length is the number of those bytes plus
  /// `extra`.
  fileprivate mutating func appendLengthPrefixed(plus extra: Int = 0, _ body: (inout [UInt8]) -> Void) {
    appendInteger(0, bytes: 4)
    let start = count
    body(&self)
    let length = count - start + extra
    for index in 0..<4 { self[start - 1 - index] = UInt8(truncatingIfNeeded: length >> (8 * index)) }
  }

  fileprivate mutating func appendInteger(_ value: Int, bytes: Int) {
    for index in (0..<bytes).reversed() { append(UInt8(truncatingIfNeeded: value >> (8 * index))) }
  }

  fileprivate mutating func appendString(_ text: String) {
    self += text.utf8
    append(0)
  }
}
