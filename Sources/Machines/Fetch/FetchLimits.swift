/// Limits on the arguments of `http` and `flow` tasks, and on the data that they extract.
package enum FetchLimits {
  /// The default of `max_body_bytes`, for a body in memory.
  static let defaultBodyBytes = 1 << 20
  /// The maximum of `max_body_bytes`, for a body in memory.
  static let bodyBytes = 64 << 20
  package static let longestTimeout = Duration.seconds(30 * 86_400)
  /// The maximum number of selectors in `extract`.
  static let extractedFields = 100
  /// The maximum number of matches in an extracted list.
  static let extractedValues = 100_000
  /// The maximum total size of the extracted fields. It exceeds the page's size, because nested matches repeat their
  /// text.
  static func extractedBytes(pageBytes: Int) -> Int { 4 * pageBytes + (1 << 20) }
  /// The maximum number of matching steps that all selectors may take on one page.
  package static let selectorSteps = 64 << 20
  /// Like `selectorSteps`, for a task with `each`. It is enough for 100,000 items with a dozen fields.
  static let itemSteps = 256 << 20
  /// The maximum size of the JSON of a page's items. A result's value has at most 64 MiB.
  static let itemBytes = 60 << 20
  /// The maximum size of a page's Markdown, which may be twice as long when escaped as JSON.
  static let markdownBytes = 30 << 20
  /// The maximum number of stores (download destinations) that are considered when choosing a node for a flow.
  static let stores = 4
  /// The maximum number of origins to which a flow's `overrides` may send credentials.
  static let origins = 1_000
}
