import HTTP

/// What a reader says of some bytes: what they hold, as far as they can be read, and why no further.
struct GzipReading: Equatable {
  var text: [UInt8] = []
  var error: GzipError?

  /// - Parameter size: of the pieces in which the bytes come.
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
