import HTTP

/// Fuzzes the decompression of response bodies. The output must come in bounded chunks, and must not depend on how the
/// input is chunked, on pauses by the consumer, or on what a reused decoder processed before.
func fuzzContentDecoder(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  for coding in ["gzip", "deflate", "deflate, gzip"] {
    guard case .compressed(let layers) = ResponseCoding(["Content-Encoding": coding]) else {
      fatalError("unknown: \(coding)")
    }
    let pool = ContentDecoderPool()
    let whole = decodeAll(bytes, .whole, pool.acquire(layers), pauses: false)
    let used = pool.acquire(layers)
    require(decodeAll(bytes, .single, used, pauses: true) == whole, "single bytes say something else")
    pool.release(used)
    require(decodeAll(bytes, .uneven, pool.acquire(layers), pauses: false) == whole, "uneven pieces say something else")
  }
  return 0
}

/// A summary of one decoder run: the FNV-1a hash and length of the output, and any error.
private struct DecodeOutcome: Equatable {
  var hash: UInt64 = 0xcbf2_9ce4_8422_2325
  var count = 0
  var error: ContentError?

  mutating func take(_ piece: UnsafeRawBufferPointer) {
    require(!piece.isEmpty && piece.count <= 64 << 10, "a piece of \(piece.count) bytes")
    count += piece.count
    for byte in piece { hash = (hash ^ UInt64(byte)) &* 0x0100_0000_01b3 }
  }
}

private func decodeAll(_ bytes: [UInt8], _ chunking: Chunking, _ decoder: ContentDecoder, pauses: Bool) -> DecodeOutcome
{
  var outcome = DecodeOutcome()
  func take(_ piece: UnsafeRawBufferPointer) -> Bool {
    outcome.take(piece)
    return !pauses
  }
  do throws(ContentError) {
    for piece in chunking.chunks(bytes) {
      var isConsumed = try piece.span.withUnsafeBytes { piece throws(ContentError) in try decoder.decode(piece, take) }
      while !isConsumed { isConsumed = try decoder.resume(take) }
    }
    while try !decoder.end(take) {}
  } catch {
    require(error.outputByteCount == outcome.count, "the error counts other bytes")
    require(error.underlying.offset <= max(outcome.count, bytes.count) + 64 << 10, "an error behind the end")
    outcome.error = error
  }
  return outcome
}
