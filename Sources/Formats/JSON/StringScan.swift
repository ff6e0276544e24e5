import JSONScan

/// Swift wrappers for the SIMD functions that scan and escape JSON strings. `JSONScan.h` documents the C functions.
enum StringScan {
  /// The minimum number of remaining bytes for `validate` and `skip` to use SIMD. With fewer, they return `start` and
  /// leave the work to the caller.
  private static let minSIMDBytes = 64
  /// The size of the stack buffer that `escape` uses for short text.
  private static let stackBytes = 1_024

  /// Returns the offset of the first quote, backslash, control character or non-ASCII byte at or after `start`, or
  /// `bytes.count` if there is none.
  ///
  /// - Parameter isUTF8: Whether the text is known to be valid UTF-8. If true, the scan does not stop at non-ASCII
  ///   bytes.
  @inline(__always)
  static func endOfPlainText(_ bytes: Span<UInt8>, from start: Int, isUTF8: Bool = false) -> Int {
    bytes.withUnsafeBufferPointer { jsonscan_plain_run($0.baseAddress, $0.count, start, !isUTF8) }
  }

  /// Returns whether `text` occurs in `bytes` at `offset`.
  @inline(__always)
  static func has(_ text: UnsafeBufferPointer<UInt8>, at offset: Int, in bytes: Span<UInt8>) -> Bool {
    guard text.count <= bytes.count - offset else { return false }
    return bytes.extracting(offset...).withUnsafeBufferPointer {
      jsonscan_equal($0.baseAddress, text.baseAddress, text.count)
    }
  }

  static func hasLineBreak(_ bytes: Span<UInt8>) -> Bool {
    bytes.withUnsafeBufferPointer { jsonscan_has_line_break($0.baseAddress, $0.count) }
  }

  /// Validates the contents of a JSON string from `start`, and returns the offset up to which they are known to be
  /// valid.
  ///
  /// The scan never passes the closing quote, a `\u` escape of a surrogate or an error. It may also stop earlier, even
  /// at `start`. The caller must continue from the returned offset with non-SIMD code.
  @inline(__always)
  static func validate(_ bytes: Span<UInt8>, from start: Int) -> Int {
    guard bytes.count - start >= minSIMDBytes else { return start }
    return bytes.withUnsafeBufferPointer { jsonscan_validate($0.baseAddress, $0.count, start) }
  }

  /// Skips part of a JSON string that is known to be valid, and returns the offset reached. The scan never passes the
  /// closing quote, but may stop earlier, even at `start`. It never stops inside a two-byte escape such as `\"`.
  @inline(__always)
  static func skip(_ bytes: Span<UInt8>, from start: Int) -> Int {
    guard bytes.count - start >= minSIMDBytes else { return start }
    return bytes.withUnsafeBufferPointer { jsonscan_skip($0.baseAddress, $0.count, start) }
  }

  /// Appends `text` to `bytes` with JSON escaping and without surrounding quotes.
  ///
  /// - Returns: `.ascii` if `text` is all ASCII, `.unicode` if it is other valid UTF-8, or nil if it is not valid
  ///   UTF-8. After nil, `bytes` may end with part of the text.
  @discardableResult
  static func escape(_ text: UnsafeBufferPointer<UInt8>, into bytes: inout [UInt8]) -> JSONWriter.Repertoire? {
    var state = jsonscan_escaping()
    while !state.is_done {
      let remaining = text.count - state.consumed
      // Escaping lengthens the text. One eighth of extra capacity is enough for a typical web page. If it is not, the
      // loop runs again for the rest.
      let capacity = remaining + remaining / 8 + Int(jsonscan_escape_capacity)
      if capacity <= stackBytes {
        // Growing `bytes` by `capacity` would leave most of that space unused, which adds up when millions of short
        // values stay in memory. So short text is escaped on the stack, and only the result is appended.
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: stackBytes) { buffer in
          bytes += buffer[..<jsonscan_escape(text.baseAddress, text.count, buffer.baseAddress, buffer.count, &state)]
        }
        continue
      }
      bytes.append(addingCapacity: capacity) { output in
        output.withUnsafeMutableBufferPointer { buffer, count in
          count += jsonscan_escape(text.baseAddress, text.count, buffer.baseAddress! + count, capacity, &state)
        }
      }
    }
    return state.is_invalid ? nil : state.has_non_ascii ? .unicode : .ascii
  }
}

extension JSONWriter.Repertoire {
  /// Classifies `bytes` as `.ascii` if all are ASCII, and as `.unicode` if they are other valid UTF-8. Returns nil if
  /// they are not valid UTF-8.
  package init?(of bytes: Span<UInt8>) {
    var hasNonASCII = false
    guard bytes.withUnsafeBufferPointer({ jsonscan_is_utf8($0.baseAddress, $0.count, &hasNonASCII) }) else {
      return nil
    }
    self = hasNonASCII ? .unicode : .ascii
  }
}
