import Batch
import Messages
import Testing

@Suite struct FeatureRoutingTests {
  private func isOffered(_ task: String, toVersion version: Int) throws -> Bool {
    var load = MemberLoad(capacity: 1, running: 0)
    load.version = version
    let features = NodeTag.features(of: load)
    return try TaskSpec(parsing: Array(task.utf8)[...]).traits.constraint.tags.allSatisfy {
      features[$0.name] == $0.value
    }
  }

  @Test(arguments: 1...MessageVersion.current)
  func onlyNodesThatKnowSelectorsGetThem(version: Int) throws {
    let http = #"{"task":"http","args":{"url":"http://h/","extract":{"title":"h1"}}}"#
    #expect(try isOffered(http, toVersion: version) == (version >= 6))
    let flow = #"{"task":"flow","args":{"steps":[{"extract":{"id":{"from":"page.body","regex":"(.)"}}}]}}"#
    #expect(try isOffered(flow, toVersion: version))
  }

  @Test(arguments: [14, 15])
  func onlyNodesThatKnowEmbeddedJSONGetIt(version: Int) throws {
    for task in [
      #"{"task":"http","args":{"url":"http://h/","extract":{"a":"script::json(/a)"}}}"#,
      #"{"task":"http","args":{"url":"http://h/","each":"script::json(/a)","extract":{"b":"/b"}}}"#,
      #"{"task":"http","args":{"url":"http://h/","each":"li","extract":{"a":"> script::json(/a)"}}}"#,
      #"{"task":"flow","args":{"steps":[{"extract":{"a":{"from":"page.body","css":"script::json(/a)"}}}]}}"#,
    ] {
      #expect(try isOffered(task, toVersion: version) == (version >= 15))
    }
  }

  @Test(arguments: [7, 11, 12])
  func onlyNodesThatKnowSharedNamesGetThem(version: Int) throws {
    let save = #""save":{"shared_names":["a"]}"#
    for task in [
      #"{"task":"http","args":{"url":"http://h/a",\#(save)}}"#,
      #"{"task":"flow","args":{"steps":[{"get":"http://h/a"}],"overrides":{\#(save)}}}"#,
    ] {
      #expect(try isOffered(task, toVersion: version) == (version >= 12))
    }
  }

  @Test(arguments: [7, 8])
  func onlyNodesThatKnowChecksGetThem(version: Int) throws {
    for task in [
      #"{"task":"http","args":{"url":"http://h/","ignore_checks":["login_page"]}}"#,
      #"{"task":"flow","args":{"steps":[{"get":"http://h/","ignore_checks":[]}]}}"#,
      #"{"task":"flow","args":{"steps":[{"get":"http://h/"}],"overrides":{"ignore_checks":["login_page"]}}}"#,
    ] {
      #expect(try isOffered(task, toVersion: version) == (version >= 8))
    }
  }

  @Test(arguments: ["{{p|raw}}", "{{ p | raw }}", "{{p|raw|url}}"], [6, 7])
  func onlyNodesThatKnowRawGetIt(placeholder: String, version: Int) throws {
    func flow(_ path: String) -> String {
      #"{"task":"flow","args":{"vars":{"p":"a/b"},"steps":[{"delete":"http://h/\#(path)"}]}}"#
    }
    #expect(try isOffered(flow(placeholder), toVersion: version) == (version >= 7))
    #expect(try isOffered(flow("{{p}}?q=cooked|rawhide"), toVersion: version))
  }
}
