/// The offsets of the components of a serialized URL, plus its parsed scheme and port.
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

  /// Shifts the offsets of the host and all later components by `distance`.
  mutating func moveHost(by distance: Int) {
    hostStart += distance
    hostEnd += distance
    pathStart += distance
    pathEnd += distance
    queryEnd += distance
  }
}
