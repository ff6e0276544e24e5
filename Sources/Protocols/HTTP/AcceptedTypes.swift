/// The media ranges in a request's `Accept` field (RFC 9110, section 12.5.1). If the field is missing or has no valid
/// range, every media type is acceptable.
package struct AcceptedTypes: Sendable {
  private struct Range {
    let type: String
    let subtype: String
    /// The quality value (`q`) in thousandths, from 0 to 1000.
    let quality: Int

    /// How specific the range is: 0 for `*/*`, 1 for `type/*` and 2 for `type/subtype`.
    var specificity: Int { type == "*" ? 0 : subtype == "*" ? 1 : 2 }

    func matches(_ media: MediaType) -> Bool {
      (type == "*" || type == media.type) && (subtype == "*" || subtype == media.subtype)
    }
  }

  private var ranges: [Range] = []

  package init(_ accept: String?) {
    for part in MediaType.split(Array((accept ?? "").utf8), at: Octet.comma) {
      // A malformed media range is skipped and does not affect the other ranges.
      guard let media = MediaType(String(decoding: part, as: UTF8.self)) else { continue }
      ranges.append(Range(type: media.type, subtype: media.subtype, quality: Self.quality(media["q"])))
    }
  }

  /// Returns the quality of `media`, from 0 (not acceptable) to 1000. The most specific matching range takes
  /// precedence.
  package func quality(of media: MediaType) -> Int {
    if ranges.isEmpty { return 1000 }
    return ranges.filter { $0.matches(media) }.max { $0.specificity < $1.specificity }?.quality ?? 0
  }

  package func contains(_ media: MediaType) -> Bool { quality(of: media) > 0 }

  /// Returns the media type in `offers` that has the highest quality (the first one in a tie), or nil if none is
  /// acceptable. `offers` lists the types that the server can produce.
  package func best(of offers: [MediaType]) -> MediaType? {
    var best: (media: MediaType, quality: Int)?
    for offer in offers {
      let quality = quality(of: offer)
      if quality > best?.quality ?? 0 { best = (offer, quality) }
    }
    return best?.media
  }

  /// Converts a quality value to thousandths: `0.125` becomes 125. A missing or invalid value becomes 1000.
  private static func quality(_ text: String?) -> Int {
    guard let text, let value = Double(text), value >= 0, value <= 1 else { return 1000 }
    return Int(value * 1000 + 0.5)
  }
}

extension HTTPHeaders {
  /// The parsed `Content-Type` field, or nil if it is missing or not a valid media type.
  package var contentType: MediaType? {
    // Nearly every request to a member has one of the first two, which need no parsing.
    switch self["content-type"] {
    case "application/json": .json
    case "application/x-ndjson": .ndjson
    case let text: text.flatMap { MediaType($0) }
    }
  }

  package var accept: AcceptedTypes { AcceptedTypes(self["accept"]) }
}
