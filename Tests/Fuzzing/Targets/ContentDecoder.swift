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
    let whole = said(bytes, .whole, pool.acquire(layers), pauses: false)
    let used = pool.acquire(layers)
    require(said(bytes, .single, used, pauses: true) == whole, "single bytes say something else")
    pool.release(used)
    require(said(bytes, .uneven, pool.acquire(layers), pauses: false) == whole, "uneven pieces say something else")
  }
  return 0
}

/// A summary of one decoder run: the FNV-1a hash and length of the output, and any error.
private struct Said: Equatable {
  var hash: UInt64 = 0xcbf2_9ce4_8422_2325
  var count = 0
  var error: ContentError?

  mutating func take(_ piece: UnsafeRawBufferPointer) {
    require(!piece.isEmpty && piece.count <= 64 << 10, "a piece of \(piece.count) bytes")
    count += piece.count
    for byte in piece { hash = (hash ^ UInt64(byte)) &* 0x0100_0000_01b3 }
  }
}

private func said(_ bytes: [UInt8], _ cut: Cut, _ decoder: ContentDecoder, pauses: Bool) -> Said {
  var said = Said()
  func take(_ piece: UnsafeRawBufferPointer) -> Bool {
    said.take(piece)
    return !pauses
  }
  do throws(ContentError) {
    for piece in cut.pieces(bytes) {
      var isUsed = try piece.span.withUnsafeBytes { piece throws(ContentError) in try decoder.decode(piece, take) }
      while !isUsed { isUsed = try decoder.resume(take) }
    }
    while try !decoder.end(take) {}
  } catch {
    require(error.outputByteCount == said.count, "the error counts other bytes")
    require(error.underlying.offset <= max(said.count, bytes.count) + 64 << 10, "an error behind the end")
    said.error = error
  }
  return said
}
