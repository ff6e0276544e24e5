import HTTP

/// A parser that assembles a response head (the status line and header fields) from the lines that libcurl delivers one
/// at a time. Each `EasyHandle` has one.
struct ResponseHeadReader {
  /// The result of parsing one header block, which is a run of lines ended by an empty line.
  enum Event {
    /// The block was an interim (1xx) response or the trailer section of a chunked body, not the final head.
    case notFinalHead
    case head(status: Int, version: String, HTTPHeaders)
    /// The status line is invalid.
    case malformed
  }

  private var bytes: [UInt8] = []
  /// The total size of all header blocks so far. The size limit applies to this total, so that a peer cannot send
  /// interim responses forever.
  private var totalBytes = 0
  /// Whether the head of the final response has been parsed.
  private(set) var isComplete = false

  var isEmpty: Bool { totalBytes == 0 }

  /// Appends a line, including its line terminator. A line after the final head (a trailer) is only counted. Returns
  /// false if `totalBytes` now exceeds the limit.
  mutating func append(_ line: UnsafeRawBufferPointer) -> Bool {
    totalBytes += line.count
    if isComplete { return totalBytes <= ClientLimits.maxHeadBytes }
    if bytes.isEmpty { bytes.reserveCapacity(512) }
    bytes.append(contentsOf: line)
    return totalBytes <= ClientLimits.maxHeadBytes
  }

  static func isEmptyLine(_ line: UnsafeRawBufferPointer) -> Bool {
    line.isEmpty || line[0] == UInt8(ascii: "\r") || line[0] == UInt8(ascii: "\n")
  }

  /// Parses the buffered header block. Call this method when the empty line that ends the block arrives.
  mutating func finishBlock() -> Event {
    guard !isComplete else { return .notFinalHead }
    defer { bytes = [] }
    var fields: [HTTPHeaders.Field] = []
    fields.reserveCapacity(12)
    let parsedStatusLine = bytes.withUnsafeMutableBufferPointer {
      Self.parseStatusLine($0, Self.parseFields($0, &fields))
    }
    guard let (version, status) = parsedStatusLine else { return .malformed }
    // A 1xx response other than 101 is interim, so the final response is still to come.
    guard status >= 200 || status == 101 else { return .notFinalHead }
    isComplete = true
    return .head(status: status, version: version, HTTPHeaders(bytes: bytes, fields: fields))
  }

  /// Parses the lines after the status line into `fields`, and replaces control characters in `text` with spaces.
  /// Returns the range of the status line.
  private static func parseFields(
    _ text: UnsafeMutableBufferPointer<UInt8>, _ fields: inout [HTTPHeaders.Field]
  ) -> Range<Int> {
    var statusLineRange = 0..<0
    var start = 0
    var index = 0
    var colon = -1
    while index < text.count {
      let byte = text[index]
      if byte == UInt8(ascii: ":"), colon < 0 { colon = index }
      if byte == UInt8(ascii: "\n") {
        var end = index
        // Trailing whitespace, including the CR, is trimmed. 0x20 is the space, and lower values are control
        // characters.
        while end > start, text[end - 1] <= 0x20 { end -= 1 }
        if start == 0 { statusLineRange = 0..<end } else { add(start..<end, colon, text, &fields) }
        start = index + 1
        colon = -1
      } else if byte < 0x20, byte != UInt8(ascii: "\t") || index == start {
        // Control characters are replaced with spaces. If the headers were serialized again, a control character such
        // as a bare CR would allow header injection. A tab is kept, except at the start of a line: there it marks a
        // continuation line, which `add` recognizes by a leading space.
        text[index] = UInt8(ascii: " ")
      }
      index += 1
    }
    return statusLineRange
  }

  /// Adds one header line to `fields`. A line without a valid field name is skipped, as the client's built-in HTTP/1.1
  /// implementation (`HTTP1Engine`) also does. `colon` is the offset of the line's first colon, or -1 if it has none.
  private static func add(
    _ line: Range<Int>, _ colon: Int, _ text: UnsafeMutableBufferPointer<UInt8>, _ fields: inout [HTTPHeaders.Field]
  ) {
    if !line.isEmpty, text[line.lowerBound] == UInt8(ascii: " "), let last = fields.last {
      // A line that starts with whitespace continues the previous field's value (obs-fold). The line break between them
      // is replaced with spaces (RFC 9112, section 5.2).
      for index in last.value.upperBound..<line.lowerBound { text[index] = UInt8(ascii: " ") }
      fields[fields.count - 1] = HTTPHeaders.Field(name: last.name, value: last.value.lowerBound..<line.upperBound)
    } else if colon > line.lowerBound {
      var nameEnd = colon
      var start = colon + 1
      while nameEnd > line.lowerBound, text[nameEnd - 1] == UInt8(ascii: " ") { nameEnd -= 1 }
      // The caller keeps `text` valid until this function returns.
      guard HTTPHeaders.isValidName(UnsafeBufferPointer(rebasing: text[line.lowerBound..<nameEnd])) else { return }
      while start < line.upperBound, text[start] <= 0x20 { start += 1 }
      fields.append(HTTPHeaders.Field(name: line.lowerBound..<nameEnd, value: start..<max(start, line.upperBound)))
    }
  }

  /// Parses a status line such as `HTTP/1.1 200 OK` or `HTTP/2 200`. Returns nil if it is invalid.
  private static func parseStatusLine(
    _ text: UnsafeMutableBufferPointer<UInt8>, _ line: Range<Int>
  ) -> (version: String, status: Int)? {
    let space = line.first { text[$0] == UInt8(ascii: " ") } ?? line.upperBound
    var index = space
    while index < line.upperBound, text[index] == UInt8(ascii: " ") { index += 1 }
    let digitsStart = index
    var status = 0
    while index < line.upperBound, text[index] &- UInt8(ascii: "0") < 10, index - digitsStart < 4 {
      status = status * 10 + Int(text[index] - UInt8(ascii: "0"))
      index += 1
    }
    guard space >= 3, index == digitsStart + 3, index == line.upperBound || text[index] == UInt8(ascii: " ") else {
      return nil
    }
    // `space` is the length of the protocol token, which is normally "HTTP/" (5 bytes) and a version. SHOUTcast radio
    // servers send the 3-byte token "ICY" in place of "HTTP/1.0".
    guard space > 5 else { return space == 3 ? ("1.0", status) : nil }
    // Offsets 5 and 7 hold the two digits of "HTTP/1.1".
    let isHTTP11 = space == 8 && text[5] == UInt8(ascii: "1") && text[7] == UInt8(ascii: "1")
    return (isHTTP11 ? "1.1" : String(decoding: text[5..<space], as: UTF8.self), status)
  }
}
