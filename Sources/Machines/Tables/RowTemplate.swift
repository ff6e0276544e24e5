import Fetch
package import JSON
import Substitution

/// A task with placeholders that are filled from each row of a table: `{"task":"http","args":{"url":"{{url}}"}}`.
package struct RowTemplate: Sendable {
  package let value: JSONValue
  /// Whether the task is a `flow` (a multi-step task). A flow has its own variables, so placeholders that do not name a
  /// column are left for the flow to fill.
  let isFlow: Bool
  /// The distinct placeholders, in order of appearance.
  let placeholders: [RowPlaceholder]
  /// Whether the task's `id` is the URL that it fetches, because the user specified no `id`.
  private(set) var isNamedByURL = false
  /// Whether that `id` is completed like the URL itself, so that the cell `example.com` gives the `id`
  /// `http://example.com`.
  private(set) var idIsURL = false

  package init(_ value: JSONValue) throws(TableError) {
    var placeholders: [RowPlaceholder] = []
    _ = try RowPlaceholder.replaced(in: value) { placeholder throws(TableError) in
      if !placeholders.contains(placeholder) { placeholders.append(placeholder) }
      return nil
    }
    self.value = value
    self.placeholders = placeholders
    isFlow = FetchKind(task: value) == .flow
    // Validate now, so that errors that do not depend on the rows are reported before the file is opened.
    if placeholders.isEmpty {
      _ = try RowFiller.compiledTemplate(try RowPlaceholder.replaced(in: value) { _ in nil })
    }
  }

  /// The template as a single task, for use without rows, as with `--url …`.
  package var task: JSONValue { value }

  /// Whether the template needs rows. A flow does not, because it can fill its own placeholders.
  package var needsRows: Bool { !requiredPlaceholders.isEmpty }

  /// Whether each of the template's tasks is an HTTP GET that is safe to repeat. That is the default, so `repeatable`
  /// and `method` may be absent.
  var isReadOnly: Bool {
    FetchKind(task: value) == .http && value["repeatable"].map { $0.bool == true } != false
      && value["args"]?["method"]?.isString("GET") != false
  }

  /// Merges the template with the default and override fields from the command line. A nil template fetches each row's
  /// URL.
  static func merged(_ template: RowTemplate?, _ layers: TaskLayers) throws(TableError) -> RowTemplate {
    try RowTemplate(layers.applied(to: template?.value ?? .object { $0.member("task", "http") }))
  }

  /// Whether this is an `http` template without a URL, such as `--task http --arg method=HEAD`.
  var lacksURL: Bool { FetchKind(task: value) == .http && value["args"]?["url"] == nil }

  /// The template with a column as its URL.
  func fetching(_ column: String, isList: Bool) throws(TableError) -> RowTemplate {
    var fetching = try RowTemplate(
      .object { writer in
        value.forEachMember { key, member in if !(key == "args") { writer.member(key.string, member) } }
        // A failed request has no result value, so only the `id` can identify its URL.
        if value["id"] == nil { writer.member("id", "{{\(column)|trim}}") }
        writer.object("args") { args in
          args.member("url", "{{\(column)}}")
          value["args"]?.forEachMember { args.member($0.string, $1) }
        }
      })
    fetching.isNamedByURL = value["id"] == nil
    fetching.idIsURL = value["id"] == nil && isList
    return fetching
  }

  /// The template for a crawl in which each row is a site.
  ///
  /// - Parameter url: the text, with placeholders, that gives a row's URL.
  func crawling(_ url: String) throws(TableError) -> RowTemplate {
    let site = JSONValue.object { $0.member("site", Self.withoutSecrets(url)) }
    let task = value.setting("args", to: value["args"]?.setting("url", to: .string(url)))
      .setting("meta", to: site.appending(membersOf: value["meta"] ?? .null))
    var crawling = try RowTemplate(task).namedByURL()
    crawling.idIsURL = crawling.isNamedByURL
    return crawling
  }

  /// Uses the URL as the `id` of an `http` template that has no `id`, as URL lists do. A failed request has no result
  /// value that contains its URL, so its result could not be identified otherwise.
  func namedByURL() throws(TableError) -> RowTemplate {
    guard FetchKind(task: value) == .http, value["id"] == nil, let url = value["args"]?["url"],
      url.kind == .string
    else { return self }
    var hasCells = false
    let trimmed = try RowPlaceholder.replaced(in: url) { placeholder in
      hasCells = true
      return "\(placeholder.text)|trim"
    }
    guard hasCells else { return self }
    var named = try RowTemplate(
      .object { writer in
        value.forEachMember { writer.member($0.string, $1) }
        writer.member("id", Self.withoutSecrets(trimmed.string ?? ""))
      })
    named.isNamedByURL = true
    return named
  }

  /// A template of the same type with nothing but the `id`; nil if there is none.
  func idOnly() throws(TableError) -> RowTemplate? {
    guard let id = value["id"] else { return nil }
    var alone = try RowTemplate(
      .object { writer in
        writer.member("task", ifPresent: value["task"])
        writer.member("id", id)
      })
    alone.isNamedByURL = isNamedByURL
    alone.idIsURL = idIsURL
    return alone
  }

  /// Replaces secret references with `***`. An id appears in every result, so it must not refer to a secret.
  private static func withoutSecrets(_ text: String) -> String {
    var text = text
    while let start = text.firstRange(of: "{{$secret."), let end = text[start.upperBound...].firstRange(of: "}}") {
      text.replaceSubrange(start.lowerBound..<end.upperBound, with: "***")
    }
    return text
  }

  /// The placeholders that every row must fill.
  var requiredPlaceholders: [RowPlaceholder] { isFlow ? [] : placeholders }

  /// The required placeholders that refer to a column by its heading.
  var requiredHeadings: [RowPlaceholder] { requiredPlaceholders.filter { $0.number == nil } }
}
