import Fetch
package import JSON
import Substitution

/// A task with places for what a row holds: `{"task":"http","args":{"url":"{{url}}"}}`.
package struct RowTemplate: Sendable {
  package let value: JSONValue
  /// A `flow` has variables of its own: there, names that are no columns are left to it.
  let isFlow: Bool
  /// Each once, in the order in which they stand.
  let places: [Place]
  /// Whether its id is the URL that it fetches, because the person gave it none.
  private(set) var isNamedByURL = false
  /// Whether that id also gets `http://`, as in a list of URLs.
  private(set) var idIsURL = false

  package init(_ value: JSONValue) throws(TableError) {
    var places: [Place] = []
    _ = try Place.replaced(in: value) { place throws(TableError) in
      if !places.contains(place) { places.append(place) }
      return nil
    }
    (self.value, self.places) = (value, places)
    isFlow = FetchKind(task: value) == .flow
    // What is wrong whatever the rows hold is told before the file is opened.
    if places.isEmpty {
      _ = try RowFiller.template(try Place.replaced(in: value) { _ in nil })
    }
  }

  /// One task without rows: `--url …`.
  package var task: JSONValue { value }

  /// Whether it needs rows: a flow fills places itself.
  package var hasPlaces: Bool { !needed.isEmpty }

  /// Whether each of its tasks is an ordinary GET.
  var onlyReads: Bool {
    FetchKind(task: value) == .http && value["repeatable"].map { $0.bool == true } != false
      && value["args"]?["method"]?.isString("GET") != false
  }

  /// The template with the defaults and overrides. Without one, each row is fetched.
  static func merged(_ template: RowTemplate?, _ layers: TaskLayers) throws(TableError) -> RowTemplate {
    try RowTemplate(layers.applied(to: template?.value ?? .object { $0.member("task", "http") }))
  }

  /// An `http` template need not say where the URL goes: `--task http --arg method=HEAD`.
  var lacksURL: Bool { FetchKind(task: value) == .http && value["args"]?["url"] == nil }

  /// The template with a column as its URL.
  func fetching(_ column: String, isList: Bool) throws(TableError) -> RowTemplate {
    var fetching = try RowTemplate(
      .object { writer in
        value.forEachMember { key, member in if !(key == "args") { writer.member(key.string, member) } }
        // A URL that was not reached has no value to say which it was.
        if value["id"] == nil { writer.member("id", "{{\(column)|trim}}") }
        writer.object("args") { args in
          args.member("url", "{{\(column)}}")
          value["args"]?.forEachMember { args.member($0.string, $1) }
        }
      })
    (fetching.isNamedByURL, fetching.idIsURL) = (value["id"] == nil, value["id"] == nil && isList)
    return fetching
  }

  /// The template for the sites of a crawl.
  ///
  /// - Parameter url: has the placeholders for a row's URL.
  func crawling(_ url: String) throws(TableError) -> RowTemplate {
    let site = JSONValue.object { $0.member("site", Self.withoutSecrets(url)) }
    let task = value.setting("args", to: value["args"]?.setting("url", to: .string(url)))
      .setting("meta", to: site.appending(membersOf: value["meta"] ?? .null))
    var crawling = try RowTemplate(task).namedByURL()
    crawling.idIsURL = crawling.isNamedByURL
    return crawling
  }

  /// A task whose result nobody could tell from the others' is known by its URL, as one of a list of URLs is: where
  /// that was not reached, there is no value that has it.
  func namedByURL() throws(TableError) -> RowTemplate {
    guard FetchKind(task: value) == .http, value["id"] == nil, let url = value["args"]?["url"],
      url.kind == .string
    else { return self }
    var hasCells = false
    let trimmed = try Place.replaced(in: url) { place in
      hasCells = true
      return "\(place.text)|trim"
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
  func idAlone() throws(TableError) -> RowTemplate? {
    guard let id = value["id"] else { return nil }
    var alone = try RowTemplate(
      .object { writer in
        writer.member("task", ifPresent: value["task"])
        writer.member("id", id)
      })
    (alone.isNamedByURL, alone.idIsURL) = (isNamedByURL, idIsURL)
    return alone
  }

  /// An id appears in every result, so it must not refer to a secret.
  private static func withoutSecrets(_ text: String) -> String {
    var text = text
    while let start = text.firstRange(of: "{{$secret."), let end = text[start.upperBound...].firstRange(of: "}}") {
      text.replaceSubrange(start.lowerBound..<end.upperBound, with: "***")
    }
    return text
  }

  /// The columns without which no row makes a task.
  var needed: [Place] { isFlow ? [] : places }

  var neededHeadings: [Place] { needed.filter { $0.number == nil } }
}
