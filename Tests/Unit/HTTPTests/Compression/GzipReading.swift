import HTTP

/// The result of running a `GzipReader` over some bytes: the output so far, and the error that stopped it, if any.
struct GzipReading: Equatable {
  var text: [UInt8] = []
  var error: GzipError?

  /// - Parameter size: the size of the input pieces.
  init(_ bytes: [UInt8], size: Int = .max) {
    let reader = GzipReader()
    do throws(GzipError) {
      var start = 0
      while start < bytes.count {
        let piece = Array(bytes[start...].prefix(size))
        var place = 0
        while let part = try reader.next(in: piece.span, at: &place) { text += part }
        start += piece.count
      }
      try reader.end()
    } catch {
      self.error = error
    }
  }
}
