import HTTP

/// Fuzzes the gzip reader. The output must come in bounded chunks and must not depend on how the input is chunked, and
/// every input byte must be consumed exactly once. The input is read both as a gzip file and as the DEFLATE data after
/// a valid header.
func fuzzGzip(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  for bytes in [bytes, [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3] + bytes] {
    let whole = decodeAll(bytes, .whole)
    require(decodeAll(bytes, .single) == whole, "single bytes say something else")
    require(decodeAll(bytes, .uneven) == whole, "uneven pieces say something else")
    // DEFLATE's maximum compression ratio is 1,032 to 1.
    require(whole.count <= 1_032 * bytes.count + 1_032, "more came out than DEFLATE can hold")
  }
  return 0
}

/// A summary of one reader run: the FNV-1a hash and length of the output, and any error.
private struct DecodeOutcome: Equatable {
  var hash: UInt64 = 0xcbf2_9ce4_8422_2325
  var count = 0
  var error: GzipError?

  mutating func take(_ piece: [UInt8]) {
    require(!piece.isEmpty && piece.count <= GzipReader.maxChunkBytes, "a piece of \(piece.count) bytes")
    count += piece.count
    for byte in piece { hash = (hash ^ UInt64(byte)) &* 0x0100_0000_01b3 }
  }
}

private func decodeAll(_ bytes: [UInt8], _ chunking: Chunking) -> DecodeOutcome {
  let reader = GzipReader()
  var outcome = DecodeOutcome()
  do throws(GzipError) {
    for piece in chunking.chunks(bytes) {
      var offset = 0
      var before = 0
      while let part = try reader.next(in: piece.span, at: &offset) {
        outcome.take(part)
        require(before <= offset && offset <= piece.count, "the place left the input")
        before = offset
      }
      require(offset == piece.count, "input is left behind")
    }
    try reader.end()
  } catch {
    require(error.offset <= bytes.count, "an error behind the end")
    outcome.error = error
    require(repeatedError(reader) == error, "an error is not thrown again")
  }
  return outcome
}

/// Returns the error that a failed reader throws when it receives more input.
private func repeatedError(_ reader: GzipReader) -> GzipError? {
  var offset = 0
  do throws(GzipError) {
    _ = try reader.next(in: [0x1f].span, at: &offset)
    return nil
  } catch { return error }
}
