/// The offsets of the parts of a serialized URL, and the two values that are not read from its text again.
///
///     https://ann:secret@shop.example:8443/a/b?q=1#top
///          |             |           |    |   |   queryEnd
///          schemeEnd     hostStart   |    |   pathEnd
///                              hostEnd    pathStart
struct URLLayout {
  var scheme = URLScheme.other
  var port: UInt16?
  var schemeEnd = 0
  var hostStart = 0
  var hostEnd = 0
  var pathStart = 0
  var pathEnd = 0
  var queryEnd = 0

  /// Whether `//` follows the scheme.
  var hasAuthority: Bool { hostStart > schemeEnd + 1 }

  /// Moves the host and everything after it.
  mutating func moveHost(by distance: Int) {
    hostStart += distance
    hostEnd += distance
    pathStart += distance
    pathEnd += distance
    queryEnd += distance
  }
}
