import Batch
import Fetch
import JSON
import Messages
import Testing

@testable import Ignareo
@testable import Job

/// `URLVariants` recognizes a task that differs from an earlier one, the model, only in its URL and ID, so that a
/// reader can reuse the parsed model. The three readers (coordinator, node and job) must give the same result for a
/// line as they would without that reuse.
@Suite struct URLVariantsTests {
  private static let reusable = [
    #"{"key":"@host","limit":{"auto":true},"task":"http","id":ID,"args":{"want":["status"],"url":URL}}"#,
    #"{"args": {"url": URL, "method":"POST","body":"x"}, "id": ID,"meta":[1],"task":"http","key":"k","attempts":4}"#,
    #"{"task":"http","priority":3,"timeout_s":9,"args":{"url":URL,"save":{"store":"s","path":"d/"}}}"#,
  ]
  private static let others = [
    #"{"task":"http","args":{"url":URL,"query":{"a":1}}}"#, #"{"task":"http","args":{"url":URL,"crawl":{}}}"#,
    #"{"task":"http","args":{"url":URL,"next":"page=+1"}}"#, #"{"task":"echo","args":{"url":URL}}"#,
    #"{"task":"http","args":{"url":URL,"method":"PUT","body_file":{"store":"s","path":"f"}}}"#,
    #"{"task":"http","args":{"url":URL,"body":"{{$secret.A}}"}}"#, #"{"task":"http","\u0069d":ID,"args":{"url":URL}}"#,
    #"{"task":"http","start_at":"2020-01-01T00:00:00Z","args":{"url":URL}}"#,
  ]
  private static let urls = [
    "http://a.example/1", "http://a.example/x/../y z?api_key=1", "http://a.example", "http://a.example.org/",
    "https://a.example/", "http://A.example.:80/p", "http://A.example.:80/q", "http://u:p@[::1]:8/", "a.example", "",
    "http:///x", "http://a.example:99999/", "http://a.example/{{$secret.A}}", #"http:\/\/b.example\/\u00fc"#,
    "http://a.example/ü",
  ]

  private func line(_ template: String, _ url: String, id: String) -> ArraySlice<UInt8> {
    ArraySlice(template.replacing("URL", with: "\"\(url)\"").replacing("ID", with: "\"\(id)\"").utf8)
  }

  /// Returns one input per URL. Each input has two lines with that URL, which make it the model, and then one line for
  /// every URL.
  private func inputs(_ template: String) -> [[ArraySlice<UInt8>]] {
    Self.urls.map { model in
      ([model, model] + Self.urls).enumerated().map { line(template, $1, id: $0 % 2 == 0 ? $1 : "row \($0)") }
    }
  }

  @Test(arguments: reusable + others)
  func onlyIndependentTasksAreModels(template: String) {
    var variants = URLVariants()
    let matches = (0..<10).count { number in
      let line = line(template, "http://a.example/\(number * 50)", id: "\(number)")
      if variants.match(line) != nil { return true }
      _ = variants.adopt(JSONValue(trusted: line))
      return false
    }
    #expect(matches == (Self.reusable.contains(template) ? 9 : 0))
    #expect(variants.match(line(template, #"http://a.example/","method":"DELETE"#, id: "1")) == nil)
    #expect(variants.match(line(template, "http://a.example/", id: "1") + [0x7d]) == nil)
  }

  @Test(arguments: reusable + others)
  func coordinator(template: String) {
    for lines in inputs(template) {
      var reader = TaskSpecReader(defaults: nil)
      for line in lines {
        let read = try? reader.read(line)
        let alone = try? TaskSpec(parsing: line)
        #expect(read?.bytes == alone?.bytes)
        #expect(read?.id == alone?.id)
        #expect(read?.traits == alone?.traits)
      }
    }
  }

  private func shard(_ tasks: [ArraySlice<UInt8>], abbreviates: Bool = true) -> [ArraySlice<UInt8>] {
    var writer = ShardTaskWriter()
    var bytes = [UInt8]()
    for (index, task) in tasks.enumerated() {
      if !abbreviates { writer = ShardTaskWriter() }
      writer.write(index: UInt32(index), attempt: UInt16(index % 3 + 1), task: task, into: &bytes)
    }
    return bytes.split(separator: 0x0a)
  }

  private func read(_ lines: [ArraySlice<UInt8>]) throws -> [ShardedTask] {
    var reader = ShardedTaskReader(types: .builtIn, compiler: FetchCompiler(urls: .client))
    return try lines.compactMap { try reader.read($0, secrets: nil) }
  }

  @Test(arguments: reusable + others)
  func node(template: String) throws {
    func facts(_ line: ShardedTask) -> String {
      switch line.draft {
      case .failure(let failure): "\(line.index) \(failure.message)"
      case .success(let task):
        "\(line.index) \(line.attempt) \(task.name ?? "") \(task.prepared.authority ?? "") \(task.policy) "
          + "\(task.timeout) \(task.attempts) \(task.isRepeatable) \(task.meta ?? .null)"
      }
    }
    for tasks in inputs(template) + [inputs(template)[0] + inputs(Self.reusable[1])[4] + inputs(template)[3]] {
      let (short, whole) = try (read(shard(tasks)), read(shard(tasks, abbreviates: false)))
      #expect(short.count == tasks.count && short.map(facts) == whole.map(facts))
      // The memory budget counts a variant like the full task, plus at most one more URL and ID.
      for case (.success(let short), .success(let whole)) in zip(short.map(\.draft), whole.map(\.draft)) {
        #expect((0..<100).contains(short.bytes - whole.bytes + 16))
      }
    }
  }

  @Test("a shard contains its template only once")
  func template() {
    let tasks = (0..<4).map { line(Self.reusable[0], "http://a/\($0)", id: $0 < 3 ? "http://a/\($0)" : "last") }
    let lines = shard(tasks).map { String(decoding: $0, as: UTF8.self) }
    #expect(lines[1] == #"{"template":\#(String(decoding: tasks[0], as: UTF8.self))}"#)
    #expect(lines[2...] == [#"[1,2,"http://a/1"]"#, #"[2,3,"http://a/2"]"#, #"[3,1,"http://a/3","last"]"#])
    #expect(shard(tasks, abbreviates: false).map(ShardLine.index) == [0, 1, 2, 3])
  }

  @Test(arguments: [#"{"index":0,"task":"echo"}"#, #"{"template":{"task":"echo"}}"#, #"{"template":7}"#])
  func aVariantWithoutATemplateRefusesItsShard(first: String) {
    #expect(throws: TaskFailure.self) { try read([ArraySlice(first.utf8), ArraySlice(#"[1,1,"http://a/"]"#.utf8)]) }
  }

  @Test(arguments: reusable + others)
  func job(template: String) throws {
    var job = JobDescription()
    job.stateDirectory = "unused"
    job.isTable = true
    var input = JobInput(job)
    for (position, line) in inputs(template)[0].enumerated() {
      var alone = JobInput(job)
      try input.add(JSONValue(trusted: line), content: nil)
      try alone.add(JSONValue(trusted: line), content: nil)
      #expect("\(input.rows[position])" == "\(alone.rows[0])")
      #expect(try input.task(at: position).bytes == alone.task(at: 0).bytes)
    }
  }
}
