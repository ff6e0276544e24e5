import Batch
import Fetch
import JSON
import Messages
import Testing

@testable import Ignareo
@testable import Job

/// The three readers that reuse an earlier task must read each line as they would read it alone.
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

  /// Two lines that make a URL the model, and then every URL.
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
      _ = variants.adopt(JSONValue(trusted: line), from: 0)
      return false
    }
    #expect(matches == (Self.reusable.contains(template) ? 8 : 0))
    #expect(variants.match(line(template, #"http://a.example/","method":"DELETE"#, id: "1")) == nil)
    #expect(variants.match(line(template, "http://a.example/", id: "1") + [0x7d]) == nil)
  }

  @Test(arguments: reusable + others)
  func coordinator(template: String) {
    for lines in inputs(template) {
      var reader = TaskSpecReader(defaults: nil)
      for line in lines {
        let (read, alone) = (try? reader.read(line), try? TaskSpec(parsing: line))
        #expect(read?.bytes == alone?.bytes)
        #expect(read?.id == alone?.id)
        #expect(read?.traits == alone?.traits)
      }
    }
  }

  @Test(arguments: reusable + others)
  func node(template: String) throws {
    func facts(_ line: ShardedTask) -> String {
      switch line.draft {
      case .failure(let failure): failure.message
      case .success(let task):
        "\(line.index) \(line.attempt) \(task.name ?? "") \(task.prepared.authority ?? "") \(task.policy) "
          + "\(task.bytes) \(task.timeout) \(task.attempts) \(task.isRepeatable) \(task.meta ?? .null)"
      }
    }
    let (types, compiler) = (TaskTypes.builtIn, FetchCompiler(urls: .client))
    for lines in inputs(template) {
      var reader = ShardedTaskReader(types: types, compiler: compiler)
      for (index, task) in lines.enumerated() {
        var line: [UInt8] = []
        ShardTask.write(index: UInt32(index), attempt: UInt16(index % 3 + 1), task: task, into: &line)
        let read = try reader.read(line.dropLast(), secrets: nil)
        #expect(try facts(read) == facts(ShardedTask(line.dropLast(), types: types, secrets: nil, compiler: compiler)))
      }
    }
  }

  @Test(arguments: reusable + others)
  func job(template: String) throws {
    var job = JobDescription()
    (job.stateDirectory, job.isTable) = ("unused", true)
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
