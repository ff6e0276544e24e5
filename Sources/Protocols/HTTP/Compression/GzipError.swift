/// An error in a gzip, zlib or raw DEFLATE stream, with the offset at which it was detected.
package struct GzipError: Error, Equatable, Sendable, CustomStringConvertible {
  package enum Cause: Error, Equatable, Sendable {
    /// The bytes where a gzip member should start are not the magic number 1f 8b. `isFirst` is whether that member is
    /// the first of the stream.
    case badMagic(isFirst: Bool)
    case unsupportedMethod(UInt8)
    case reservedFlags
    case headerTooLong
    case headerChecksumMismatch
    /// The zlib stream requires a preset dictionary.
    case presetDictionary
    case checksumMismatch
    case lengthMismatch
    /// The input ends in the middle of the stream.
    case truncated
    /// The DEFLATE data is invalid.
    case data(InflateError)
  }

  package let cause: Cause
  /// The zero-based offset that the decompressor had reached in the compressed input when it detected the error. The
  /// invalid bytes may come before that offset.
  package let offset: Int

  init(_ cause: Cause, at offset: Int) {
    self.cause = cause
    self.offset = offset
  }

  package var description: String { "\(cause.message), at byte \(offset)" }
}

extension GzipError.Cause {
  var message: String {
    switch self {
    case .badMagic(isFirst: true): "it does not start with the gzip magic number 1f 8b"
    case .badMagic(isFirst: false): "trailing garbage after the gzip data"
    case .unsupportedMethod(let method): "its compression method is \(method), but only 8 (deflate) is supported"
    case .reservedFlags: "a reserved header flag is set"
    case .headerTooLong: "the header is longer than \(GzipHeader.maxBytes) bytes"
    case .headerChecksumMismatch: "header checksum mismatch"
    case .presetDictionary: "it requires a preset dictionary"
    case .checksumMismatch: "data checksum mismatch"
    case .lengthMismatch: "data length mismatch"
    case .truncated: "it is truncated"
    case .data(let error): error.message
    }
  }
}

/// The ways in which DEFLATE data can be invalid.
package enum InflateError: Error, Equatable, Sendable {
  case invalidBlockType
  /// In an uncompressed ("stored") block, the `NLEN` field is not the one's complement of the length field, `LEN`.
  case storedLengthMismatch
  /// A block with dynamic Huffman codes declares more codes than the alphabet has symbols.
  case tooManyCodes
  /// The code lengths do not form a valid Huffman code: there are more codes than bit patterns, or some bit patterns
  /// are unused.
  case badCode
  /// In a block's run-length encoded list of code lengths, a repeat has no previous length to copy, or runs past the
  /// end of the list.
  case badRepeat
  /// A block with dynamic Huffman codes has no code for the end-of-block symbol.
  case missingEndOfBlock
  case invalidSymbol
  /// A match distance reaches back before the start of the stream or of the window.
  case distanceTooFarBack

  var message: String {
    switch self {
    case .invalidBlockType: "invalid block type 3"
    case .storedLengthMismatch: "a stored block's length does not match its complement"
    case .tooManyCodes: "a block has more codes than there are symbols"
    case .badCode: "a block's codes are not a valid prefix code"
    case .badRepeat: "invalid code length repeat"
    case .missingEndOfBlock: "missing end-of-block code"
    case .invalidSymbol: "invalid literal, length or distance code"
    case .distanceTooFarBack: "invalid distance: too far back"
    }
  }
}
