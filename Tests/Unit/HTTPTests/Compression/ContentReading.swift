import HTTP

/// The result of running a `ContentDecoder` over a body: the output so far, and the error that stopped it, if any.
struct ContentReading: Equatable {
  var text: [UInt8] = []
  var error: ContentError?

  /// - Parameters:
  ///   - sizes: the sizes of the input pieces, repeated cyclically.
  ///   - pauses: whether the consumer pauses decoding after each output chunk.
  init(
    _ bytes: [UInt8], _ coding: String = "gzip", sizes: [Int] = [.max], pauses: Bool = false,
    endsWithConnection: Bool = false,
    pool: ContentDecoderPool = ContentDecoderPool()
  ) {
    guard case .compressed(let layers) = ResponseCoding(["Content-Encoding": coding]) else {
      text = bytes
      return
    }
    let decoder = pool.acquire(layers)
    defer { pool.release(decoder) }
    var text: [UInt8] = []
    func take(_ piece: UnsafeRawBufferPointer) -> Bool {
      text += piece
      return !pauses
    }
    do throws(ContentError) {
      var rest = bytes[...]
      var number = 0
      while !rest.isEmpty {
        let piece = Array(rest.prefix(sizes[number % sizes.count]))
        rest = rest.dropFirst(piece.count)
        number = number + 1
        var isUsed = try piece.span.withUnsafeBytes { piece throws(ContentError) in try decoder.decode(piece, take) }
        while !isUsed { isUsed = try decoder.resume(take) }
      }
      while try !decoder.end(atConnectionClose: endsWithConnection, take) {}
    } catch { self.error = error }
    self.text = text
  }
}
