import Clockwork

/// A message from the server to the client (PostgreSQL manual, "Message Formats").
enum BackendMessage: Equatable {
  case authentication(AuthenticationRequest)
  case row(PostgresRow)
  /// CommandComplete or EmptyQueryResponse: one statement has finished. This does not mean that its transaction has
  /// committed.
  case statementComplete
  case error(ServerNotice)
  case notice(ServerNotice)
  case readyForQuery(inTransaction: Bool)
  /// ParseComplete, BindComplete, ParameterStatus, BackendKeyData or NotificationResponse.
  case ignored

  /// Returns the maximum body size in bytes for a message type, or nil for a type that this client never expects.
  static func maximumSize(ofType type: UInt8) -> Int? {
    // `D` is DataRow. The string lists, in order: Authentication, CommandComplete, EmptyQueryResponse, ErrorResponse,
    // NoticeResponse, ReadyForQuery, and the five `ignored` messages.
    if type == UInt8(ascii: "D") { return PostgresLimits.maxPayloadBytes }
    return "RCIENZ12SKA".utf8.contains(type) ? PostgresLimits.maxMessageBytes : nil
  }

  init(type: UInt8, body: [UInt8]) throws(PostgresError) {
    var reader = FieldReader(remaining: body[...])
    switch Unicode.Scalar(type) {
    case "R": self = .authentication(try AuthenticationRequest(&reader))
    case "D": self = .row(PostgresRow(body: body, columns: try Self.columns(&reader)))
    case "C", "I": self = .statementComplete
    case "E": self = .error(try ServerNotice(&reader))
    case "N": self = .notice(try ServerNotice(&reader))
    case "Z": self = .readyForQuery(inTransaction: try reader.unsigned(bytes: 1) != UInt8(ascii: "I"))
    default: self = .ignored
    }
  }

  /// Parses a DataRow, and returns the range of each column's value in the message body, or nil for NULL.
  private static func columns(_ reader: inout FieldReader) throws(PostgresError) -> [Range<Int>?] {
    var columns: [Range<Int>?] = []
    for _ in 0..<(try reader.unsigned(bytes: 2)) {
      let length = try reader.unsigned(bytes: 4)
      // A length of -1 means NULL.
      columns.append(length == 0xffff_ffff ? nil : try reader.bytes(length).indices)
    }
    guard reader.remaining.isEmpty else { throw .protocolViolation("a row is longer than its columns") }
    return columns
  }
}

/// The content of an Authentication message: the server's request for credentials, or its confirmation of success.
enum AuthenticationRequest: Equatable {
  case ok
  case cleartextPassword
  case md5Password(salt: [UInt8])
  case sasl(mechanisms: [String])
  case saslContinue(String)
  case saslFinal(String)
  /// A method that this client does not implement, such as Kerberos, GSSAPI or SSPI.
  case unsupported(code: Int)

  fileprivate init(_ reader: inout FieldReader) throws(PostgresError) {
    switch try reader.unsigned(bytes: 4) {
    case 0: self = .ok
    case 3: self = .cleartextPassword
    case 5: self = .md5Password(salt: Array(try reader.bytes(4)))
    case 10:
      var mechanisms: [String] = []
      while case let name = try reader.string(), !name.isEmpty { mechanisms.append(name) }
      self = .sasl(mechanisms: mechanisms)
    case 11: self = .saslContinue(String(decoding: reader.remaining, as: UTF8.self))
    case 12: self = .saslFinal(String(decoding: reader.remaining, as: UTF8.self))
    case let code: self = .unsupported(code: code)
    }
  }
}

/// An ErrorResponse or NoticeResponse, sanitized for printing. The detail field is omitted because it can contain row
/// data.
struct ServerNotice: Equatable {
  private(set) var severity = ""
  /// The SQLSTATE code, or 08P01 (`protocol_violation`) if the server sent none.
  private(set) var code = "08P01"
  private(set) var message = ""
  private var hint: String?

  var text: String { hint.map { "\(message); hint: \($0)" } ?? message }
  /// Whether the server closes the connection after this error.
  var isFatal: Bool { severity == "FATAL" || severity == "PANIC" }

  fileprivate init(_ reader: inout FieldReader) throws(PostgresError) {
    var untranslatedSeverity: String?
    while case let field = try reader.unsigned(bytes: 1), field != 0 {
      let value = String(try reader.string().unicodeScalars.prefix(PostgresLimits.maxNoticeCharacters)).printable
      switch Unicode.Scalar(UInt8(field)) {
      case "S": severity = value
      case "V": untranslatedSeverity = value
      case "C": code = value
      case "M": message = value
      case "H": hint = value
      default: break
      }
    }
    severity = untranslatedSeverity ?? severity
  }
}

/// Reads the big-endian integers and NUL-terminated strings of a message body in order.
private struct FieldReader {
  private(set) var remaining: ArraySlice<UInt8>

  mutating func bytes(_ count: Int) throws(PostgresError) -> ArraySlice<UInt8> {
    guard count <= remaining.count else { throw .protocolViolation("a message is shorter than its fields") }
    defer { remaining = remaining.dropFirst(count) }
    return remaining.prefix(count)
  }

  mutating func unsigned(bytes count: Int) throws(PostgresError) -> Int {
    try bytes(count).reduce(0) { $0 << 8 | Int($1) }
  }

  mutating func string() throws(PostgresError) -> String {
    let length = (remaining.firstIndex(of: 0) ?? remaining.endIndex) - remaining.startIndex
    return String(decoding: try bytes(length + 1).dropLast(), as: UTF8.self)
  }
}
