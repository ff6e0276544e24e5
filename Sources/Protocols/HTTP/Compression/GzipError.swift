/// Why bytes are no gzip, or no zlib, and where.
package struct GzipError: Error, Equatable, Sendable, CustomStringConvertible {
  package enum Cause: Error, Equatable, Sendable {
    /// Neither 1f 8b nor the end stands where a member begins.
    case noMember(isFirst: Bool)
    case method(UInt8)
    case reservedFlags
    case longHeader
    case headerChecksum
    /// A text that both sides should know.
    case dictionary
    case checksum
    case length
    /// The input ends in the middle of a member.
    case torn
    /// The compressed data itself is no such data.
    case data(InflateFlaw)
  }

  package let cause: Cause
  /// Of the compressed bytes, from 0: at or shortly before it the fault was seen.
  package let offset: Int

  init(_ cause: Cause, at offset: Int) { (self.cause, self.offset) = (cause, offset) }

  package var description: String { "\(cause.text), at byte \(offset)" }
}

extension GzipError.Cause {
  var text: String {
    switch self {
    case .noMember(isFirst: true): "it does not start with the gzip magic number 1f 8b"
    case .noMember(isFirst: false): "trailing garbage after the gzip data"
    case .method(let method): "its compression method is \(method), but only 8 (deflate) is supported"
    case .reservedFlags: "a reserved header flag is set"
    case .longHeader: "the header is longer than \(GzipHeader.mostBytes) bytes"
    case .headerChecksum: "header checksum mismatch"
    case .dictionary: "it requires a preset dictionary"
    case .checksum: "data checksum mismatch"
    case .length: "data length mismatch"
    case .torn: "it is truncated"
    case .data(let flaw): flaw.text
    }
  }
}

/// What makes data no DEFLATE data.
package enum InflateFlaw: Error, Equatable, Sendable {
  case blockType
  /// A stored block's length and its complement differ.
  case storedLength
  /// More codes than the alphabet has.
  case tooManyCodes
  /// More codes of some length than there is room for, or fewer than needed.
  case badCode
  /// A length is to be repeated before there is one, or beyond the last.
  case badRepeat
  /// A block that cannot end.
  case noEnd
  case symbol
  /// A copy of what lies before the beginning, or too far back.
  case distance

  var text: String {
    switch self {
    case .blockType: "invalid block type 3"
    case .storedLength: "a stored block's length does not match its complement"
    case .tooManyCodes: "a block has more codes than there are symbols"
    case .badCode: "a block's codes are not a valid prefix code"
    case .badRepeat: "invalid code length repeat"
    case .noEnd: "missing end-of-block code"
    case .symbol: "invalid literal, length or distance code"
    case .distance: "invalid distance: too far back"
    }
  }
}
