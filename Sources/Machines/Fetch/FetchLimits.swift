/// The bounds of a request's arguments.
package enum FetchLimits {
  /// The default and the maximum of `max_body_bytes`, for a body in memory.
  static let defaultBodyBytes = 1 << 20
  static let bodyBytes = 64 << 20
  package static let longestTimeout = Duration.seconds(30 * 86_400)
  /// Of `extract`: its selectors, and the matches of a list.
  static let extractedFields = 100
  static let extractedValues = 100_000
  /// Of all its fields. Nested matches repeat their text.
  static func extractedBytes(pageBytes: Int) -> Int { 4 * pageBytes + (1 << 20) }
  /// Of all selectors on one page.
  package static let selectorSteps = 64 << 20
  /// The same with `each`, whose limits leave room for 100,000 items with a dozen fields.
  static let itemSteps = 256 << 20
  /// The JSON of a page's items. A value has at most 64 MiB.
  static let itemBytes = 60 << 20
  /// The Markdown of a page, whose JSON may be twice as long.
  static let markdownBytes = 30 << 20
  /// Stores of one flow by which it is routed.
  static let stores = 4
  /// Origins that a flow's `overrides` may send credentials to.
  static let origins = 1_000
}
