import JSONScan

/// Swift wrappers for the SIMD string scanning functions in `JSONScan.h`, which documents their contracts.
enum StringScan {
  /// The minimum number of remaining bytes for `validate` and `skip` to use SIMD. Shorter input is left to scalar code.
  private static let minSIMDBytes = 64
  /// The size of the stack buffer that `escape` uses for short text.
  private static let stackBytes = 1_024

  /// Returns the offset of the first quote, backslash, control character or non-ASCII byte at or after `start`, or
  /// `bytes.count` if there is none.
  ///
  /// - Parameter isUTF8: Whether the text is known to be valid UTF-8, in which case non-ASCII bytes are skipped.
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

  /// Validates the contents of a string from `start`, and returns the offset up to which they are valid. It stops no
  /// later than at the closing quote, a surrogate escape or an error, and may make no progress at all. The caller's
  /// scalar code continues from there.
  @inline(__always)
  static func validate(_ bytes: Span<UInt8>, from start: Int) -> Int {
    guard bytes.count - start >= minSIMDBytes else { return start }
    return bytes.withUnsafeBufferPointer { jsonscan_validate($0.baseAddress, $0.count, start) }
  }

  /// Like `validate`, but only skips, for a string that is already known to be valid.
  @inline(__always)
  static func skip(_ bytes: Span<UInt8>, from start: Int) -> Int {
    guard bytes.count - start >= minSIMDBytes else { return start }
    return bytes.withUnsafeBufferPointer { jsonscan_skip($0.baseAddress, $0.count, start) }
  }

  /// Appends `text` to `bytes` with JSON escaping and without surrounding quotes.
  ///
  /// - Returns: The repertoire of the text, or nil if it is not valid UTF-8, in which case part of it may already have
  ///   been appended.
  @discardableResult
  static func escape(_ text: UnsafeBufferPointer<UInt8>, into bytes: inout [UInt8]) -> JSONWriter.Repertoire? {
    var state = jsonscan_escaping()
    while !state.is_done {
      let remaining = text.count - state.consumed
      // One eighth of extra capacity covers the escapes of most web pages.
      let capacity = remaining + remaining / 8 + Int(jsonscan_escape_capacity)
      if capacity <= stackBytes {
        // Reserving the estimate in `bytes` would leave unused capacity there, which adds up when millions of short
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
  /// Classifies `bytes`. Returns nil if they are not valid UTF-8.
  package init?(of bytes: Span<UInt8>) {
    var hasNonASCII = false
    guard bytes.withUnsafeBufferPointer({ jsonscan_is_utf8($0.baseAddress, $0.count, &hasNonASCII) }) else {
      return nil
    }
    self = hasNonASCII ? .unicode : .ascii
  }
}
