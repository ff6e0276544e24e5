internal import Fetch
internal import HTTP
internal import JSON
internal import Messages

/// Parses the task lines of one shard. Those that differ only in their URL and id share one plan.
struct ShardedTaskReader {
  private struct Model {
    let task: CheckedTask
    let template: HTTPTask.Template
    /// Nil if its URL had to be normalized.
    let plainHost: String?
  }

  private let types: TaskTypes
  private let compiler: FetchCompiler
  private var variants = URLVariants()
  private var model: Model?

  init(types: TaskTypes, compiler: FetchCompiler) { (self.types, self.compiler) = (types, compiler) }

  mutating func read(_ line: ArraySlice<UInt8>, secrets: ShardSecrets?) throws(TaskFailure) -> ShardedTask {
    let start = ShardTask.start(of: line)
    if let start, let variant = variants.match(line[start.end...]), let model,
      let task = Self.task(variant, of: model, bytes: line.count)
    {
      return ShardedTask(index: start.index, attempt: start.attempt, task)
    }
    let read = try ShardedTask(line, types: types, secrets: secrets, compiler: compiler)
    if let start, case .success(let task) = read.draft, task.type === HTTPTask.type, line.last == UInt8(ascii: "}"),
      case let json = JSONValue(trusted: line), variants.adopt(json, from: start.end)
    {
      model = json["args"].flatMap { model(task, args: $0.detached) }
    }
    return read
  }

  private func model(_ task: CheckedTask, args: JSONValue) -> Model? {
    guard let plan = try? compiler.plan(args), var url = args["url"]?.string else { return nil }
    let host = url.withUTF8 { PlainURL.authority(of: $0.span) }
    return Model(task: task, template: HTTPTask.Template(plan), plainHost: host)
  }

  /// Nil for an invalid URL, whose error the full parser reports.
  private static func task(_ variant: URLVariants.Variant, of model: Model, bytes: Int) -> CheckedTask? {
    guard var url = variant.url.string else { return nil }
    let target: URLTarget? =
      if let host = model.plainHost, let start = variant.pathStart,
        url.withUTF8({ PlainURL.isPlain($0.span, fromPath: start) })
      {
        URLTarget(url: url, host: host)
      } else {
        try? URLRules.client.target(Argument(variant.url))
      }
    guard let target else { return nil }
    let name = variant.id.flatMap { $0.isIdentical(to: variant.url) ? url : $0.string }
    return CheckedTask(like: model.task, model.template.prepared(for: target), name: name, bytes: bytes)
  }
}
