/// An incremental parser of a header or trailer section: the field lines up to the empty line.
struct FieldSectionParser: Sendable {
  private(set) var fields: [HTTPHeaders.Field] = []
  /// The size of the field lines read so far, counting two bytes for each line terminator.
  private var sectionBytes = 0
  /// Whether obsolete line folding, bare LFs and malformed field lines are tolerated (RFC 9112, sections 2.2 and 5). It
  /// is false for requests, because a reverse proxy may interpret such lines differently than this server does. It is
  /// true for responses, which browsers also parse leniently.
  let isLenient: Bool
  /// Whether a malformed field line was repaired or dropped, in which case the sender's intent is uncertain.
  private(set) var isRepaired = false

  init(isLenient: Bool) { self.isLenient = isLenient }

  /// Consumes field lines from `span`, starting at `offset` and advancing it. `lines` splits the input into lines and
  /// stores their bytes. Returns true once the empty line has been read, or false if more input is needed.
  mutating func read(
    _ lines: inout LineReader, _ span: Span<UInt8>, _ offset: inout Int, within limits: HTTPLimits.SectionLimits
  ) throws(HTTPError) -> Bool {
    while offset < span.count {
      switch lines.next(span, &offset, maxLength: limits.maxBytes - sectionBytes) {
      case .needsMore: return false
      case .tooLong: throw HTTPError(status: 431, reason: "the header block is larger than \(limits.maxBytes) bytes")
      case .complete(let line, let endsInBareLF):
        if endsInBareLF && !isLenient { throw .bareLineFeed }
        if line.isEmpty { return true }
        sectionBytes += line.count + 2
        try add(line, &lines, limits.maxFields)
      }
    }
    return false
  }

  /// Returns the parsed fields with their backing bytes, and resets both this parser and `lines`.
  mutating func takeHeaders(_ lines: inout LineReader) -> HTTPHeaders {
    let taken = fields
    fields = []
    sectionBytes = 0
    isRepaired = false
    return HTTPHeaders(bytes: lines.takeBytes(), fields: taken)
  }

  private mutating func add(
    _ line: Range<Int>, _ lines: inout LineReader, _ maxFields: Int
  ) throws(HTTPError) {
    if Octet.isWhitespace(lines.bytes[line.lowerBound]), !isLenient || !fields.isEmpty {
      return try unfold(line, &lines)
    }
    guard fields.count < maxFields else {
      throw HTTPError(status: 431, reason: "the message has more than \(maxFields) header fields")
    }
    if fields.capacity == 0 { fields.reserveCapacity(12) }
    do throws(HTTPError) { fields.append(try Self.field(lines.bytes.span, line)) } catch {
      guard isLenient else { throw error }
      isRepaired = true
      if let field = try Self.repairedField(&lines, line) { fields.append(field) }
    }
  }

  /// Repairs a malformed field line by trimming whitespace around the name and replacing control characters in the
  /// value with spaces. Returns nil if the line has no valid name, and throws if the value contains NUL.
  private static func repairedField(_ lines: inout LineReader, _ line: Range<Int>) throws(HTTPError) -> HTTPHeaders
    .Field?
  {
    guard let colon = line.first(where: { lines.bytes[$0] == Octet.colon }) else { return nil }
    let name = trimmed(lines.bytes.span, line.lowerBound..<colon)
    guard !name.isEmpty, name.allSatisfy({ Octet.isToken(lines.bytes[$0]) }) else { return nil }
    for offset in colon..<line.upperBound where !Octet.isFieldText(lines.bytes[offset]) {
      guard lines.bytes[offset] != 0 else { throw .malformed("a header's value contains a NUL byte") }
      lines.overwriteWithSpaces(offset..<offset + 1)
    }
    return HTTPHeaders.Field(name: name, value: trimmed(lines.bytes.span, colon + 1..<line.upperBound))
  }

  /// Joins a continuation line (obsolete line folding) to the previous field's value. Throws if parsing is strict.
  private mutating func unfold(_ line: Range<Int>, _ lines: inout LineReader) throws(HTTPError) {
    guard isLenient, let last = fields.popLast() else {
      throw .malformed("a header line starts with whitespace; folded lines are obsolete")
    }
    let value = try Self.value(lines.bytes.span, line)
    // A field value must not start or end with whitespace. A whitespace-only continuation line therefore adds nothing,
    // and the continuation of an empty value becomes the whole value.
    if value.isEmpty { return fields.append(last) }
    if last.value.isEmpty { return fields.append(HTTPHeaders.Field(name: last.name, value: value)) }
    lines.overwriteWithSpaces(last.value.upperBound..<value.lowerBound)
    fields.append(HTTPHeaders.Field(name: last.name, value: last.value.lowerBound..<value.upperBound))
  }

  /// Parses `field-name ":" OWS field-value OWS`.
  private static func field(_ span: Span<UInt8>, _ line: Range<Int>) throws(HTTPError) -> HTTPHeaders.Field {
    var colon = line.lowerBound
    while colon < line.upperBound, Octet.isLetter(span[colon]) || Octet.isToken(span[colon]) { colon += 1 }
    guard colon < line.upperBound else { throw .malformed("a header line has no colon") }
    guard span[colon] == Octet.colon, colon > line.lowerBound else {
      throw .malformed(
        Octet.isWhitespace(span[colon])
          ? "there is whitespace between a header's name and its colon"
          : "a header's name is empty or not a valid token")
    }
    return HTTPHeaders.Field(name: line.lowerBound..<colon, value: try value(span, colon + 1..<line.upperBound))
  }

  private static func value(_ span: Span<UInt8>, _ range: Range<Int>) throws(HTTPError) -> Range<Int> {
    guard Octet.areFieldText(span, range) else {
      throw .malformed("a header's value contains a control character, or CR without LF")
    }
    return trimmed(span, range)
  }

  private static func trimmed(_ span: Span<UInt8>, _ range: Range<Int>) -> Range<Int> {
    var start = range.lowerBound
    var end = range.upperBound
    while start < end, Octet.isWhitespace(span[start]) { start += 1 }
    while end > start, Octet.isWhitespace(span[end - 1]) { end -= 1 }
    return start..<end
  }
}
