import JSON
import Job
import Testing

@Suite struct DownloadNamesTests {
  private func download(_ url: String, to path: String = "img/", _ more: String = "") -> String {
    #"{"task":"http","args":{"url":"\#(url)"\#(more),"save":{"store":"s","path":"\#(path)"}}}"#
  }

  private func names(_ tasks: [String]) throws -> (DownloadNames, marks: [String?]) {
    var names = DownloadNames()
    let values = try tasks.map { try JSONValue.parse($0) }
    for task in values { names.add(task) }
    let saves = values.map(names.marked).map { $0?["args"]?["save"] ?? $0?["args"]?["overrides"]?["save"] }
    return (names, saves.map { $0?["shared_names"]?.text })
  }

  @Test(
    "downloads share a name if the store derives the same file name from their URLs",
    arguments: [
      ("http://b/x/logo.png", "logo.png"), ("http://a/y/logo%2Epng#top", "logo.png"),
      ("http://a/logo.png/../z/logo.png", "logo.png"), ("http://a/y/logo.png.", "logo.png"),
    ])
  func shared(url: String, name: String) throws {
    let (_, marks) = try names([download("http://a/logo.png"), download("http://a/icon.png"), download(url)])
    #expect(marks == [#"["\#(name)"]"#, nil, #"["\#(name)"]"#])
  }

  @Test("identical requests, different destinations and names that always get a hash do not collide")
  func distinct() throws {
    let (names, marks) = try names([
      download("http://a/logo.png"), download("http://a/logo.png"), download("http://b/logo.png", to: "other/"),
      download("http://b/logo.png?w=1"),
      download("http://c/logo.png", #","query":{"w":1}"#), download("http://d/logo.png", #","crawl":{}"#),
    ])
    #expect(names.sharedPath == nil && marks.allSatisfy { $0 == nil })
  }

  @Test("one URL that is requested with two accounts is saved as two files")
  func accounts() throws {
    let tasks = ["a", "b"].map { download("http://a/bill.pdf", #","headers":{"X-Account":"\#($0)"}"#) }
    #expect(try names(tasks).marks.allSatisfy { $0 != nil })
  }

  @Test("an explicit path is never renamed: a colliding derived name is, and two equal explicit paths are a conflict")
  func explicit() throws {
    let named = download("http://a/1", to: "img/logo.png")
    let (first, marks) = try names([download("http://a/logo.png"), named])
    #expect(marks == [#"["logo.png"]"#, nil] && first.conflictingPath == nil)
    #expect(try names([named, download("http://a/2", to: "img/logo.png")]).0.conflictingPath == "img/logo.png")
    let three = [download("http://a/logo.png"), named, download("http://a/2", to: "img/logo.png")]
    #expect(try names(three).0.conflictingPath == "img/logo.png")
  }

  @Test("an empty query does not change the derived name", arguments: ["{}", #"{"x":null}"#, #"{"x":[]}"#])
  func emptyQuery(query: String) throws {
    let tasks = ["a", "b"].map { download("http://\($0)/logo.png", #","query":\#(query)"#) }
    #expect(try names(tasks).marks.allSatisfy { $0 != nil })
  }

  @Test("a name collision between flow steps with their own `save` is reported, but the steps are not renamed")
  func steps() throws {
    let (names, marks) = try names(
      ["a", "b"].map { #"{"task":"flow","args":{"steps":[{"get":"http://\#($0)/x.pdf","save":{"store":"s"}}]}}"# })
    #expect(names.conflictingPath == "x.pdf" && marks == [nil, nil])
  }

  @Test("flows share the file names that appear literally in their steps' URLs")
  func flows() throws {
    let tasks = ["a", "b"].map {
      #"{"task":"flow","args":{"vars":{"user":"\#($0)"},"steps":[{"post":"http://h/login"},"#
        + #"{"get":"{{next}}/bill.pdf"},{"get":"http://h/{{user}}.csv"},{"get":"http://h/{{file}}"}],"#
        + #""overrides":{"save":{"store":"s"}}}}"#
    }
    #expect(try names(tasks).marks == [#"["bill.pdf"]"#, #"["bill.pdf"]"#])
  }
}
