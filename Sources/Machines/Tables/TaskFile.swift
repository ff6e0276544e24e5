import Batch
import Fetch
import JSON

/// Validates the complete tasks of a JSON or NDJSON file, after applying the default and override fields from the
/// command line (`TaskLayers`).
struct TaskFile: Sendable {
  private let layers: TaskLayers

  init(_ layers: TaskLayers) throws(TableError) { self.layers = try layers.withoutRows() }

  /// Whether the text has one task on each line, and is not one document. The first line may be invalid.
  static func isLines(_ text: ArraySlice<UInt8>, name: String) -> Bool {
    if name.hasSuffix(".ndjson") || name.hasSuffix(".jsonl") { return true }
    let lines = Whitespace.trimmed(text).split(separator: 0x0a, maxSplits: 8).filter { !Whitespace.isBlank($0) }
    let isTask = lines.prefix(3).map { (try? JSONValue.parse($0))?["task"] != nil }
    // In a JSON document, a line that holds a complete task would end in a comma or a bracket, and would not parse. So
    // the text is NDJSON if its first line is a task, or if that line does not open an array and the next ones are
    // tasks.
    return isTask.first == true
      || lines.first?.first != UInt8(ascii: "[") && isTask.count > 1 && isTask.dropFirst().allSatisfy { $0 }
  }

  /// Merges one task with its document's `defaults` and with the command-line fields, and validates the result.
  func validatedTask(_ task: JSONValue, inheriting defaults: JSONValue? = nil) throws(TableError) -> JSONValue {
    let task = layers.applied(to: TaskLayers.task(task, inheriting: defaults))
    if let problem = RequestURL.problem(of: task) ?? TaskMaker.validationError(of: task.bytes) {
      throw TableError(.content, problem)
    }
    if layers.overrides?["args"]?["auth"] != nil, FetchKind(task: task) == .flow {
      throw TableError(.content, "-u or --oauth2 does not apply to a flow; set `auth` in its steps, or use -H")
    }
    guard FetchKind(task: task) != .http || task["args"]?["url"] != nil else {
      throw TableError(.content, "/args/url: the URL is missing")
    }
    return task
  }

  /// Merges and validates the tasks in a batch document, in an array of tasks, or a single task.
  ///
  /// - Parameter invalid: called with each invalid task and a message with its position and cause. Returns a
  ///   replacement.
  func validatedDocument(
    _ document: JSONValue, in text: [UInt8], invalid: (JSONValue, String) -> JSONValue
  ) -> JSONValue {
    let fields = document.fields
    var lines = LineCounter()
    var hasInvalid = false
    func checked(_ original: JSONValue, _ pointer: String) -> JSONValue {
      do throws(TableError) { return try validatedTask(original, inheriting: fields["defaults"]) } catch {
        hasInvalid = true
        return invalid(original, "line \(lines.line(at: original.bytes.startIndex, in: text))\(pointer): \(error.text)")
      }
    }
    // Without a list of tasks, the document is a single task or has a `template`. Anything else is left unchanged.
    guard let list = document.kind == .array ? document : fields["tasks"], list.kind == .array else {
      if fields["task"] != nil { return checked(document, "") }
      guard let template = fields["template"] else { return document }
      let merged = layers.applied(to: TaskLayers.task(template, inheriting: fields["defaults"]))
      return .object { writer in document.forEachMember { writer.member($0.string, $0 == "template" ? merged : $1) } }
    }
    var number = 0
    let tasks = JSONValue.writing { writer in
      writer.array { array in
        list.forEachElement {
          number += 1
          array.value(checked($0, " (task \(number))"))
        }
      }
    }
    guard document.kind == .object else { return tasks }
    // The document's defaults are already merged into the tasks, and the replacement of an invalid task must not
    // inherit them. An open batch keeps them for the tasks that are added later.
    let keepsDefaults = !hasInvalid || fields["open"]?.bool == true
    return .object { writer in
      document.forEachMember { key, value in
        if keepsDefaults || !(key == "defaults") { writer.member(key.string, key == "tasks" ? tasks : value) }
      }
    }
  }
}

/// Finds the line numbers of ascending offsets in one pass.
struct LineCounter: Sendable {
  private var offset = 0
  private var line = 1

  mutating func line(at end: Int, in text: [UInt8]) -> Int {
    line += text[offset..<end].count { $0 == 0x0a }
    offset = end
    return line
  }
}
