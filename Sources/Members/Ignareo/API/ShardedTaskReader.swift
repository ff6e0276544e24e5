internal import Fetch
internal import HTTP
internal import JSON
internal import Messages

/// Parses the task lines of one shard.
///
/// A shard can abbreviate `http` tasks that differ only in URL and ID: it sends one template line, followed by a short
/// variant line for each task. All variants of a template share one compiled request plan.
struct ShardedTaskReader {
  /// The first valid variant of the current template, fully parsed. Later variants are derived from it without parsing.
  private struct Prototype {
    let task: CheckedTask
    let template: HTTPTask.Template
    /// The host and port of the variant's URL, or nil if the URL had to be normalized.
    let plainHost: String?
  }

  private let types: TaskTypes
  private let compiler: FetchCompiler
  /// Expands variants to full tasks by using the current template. Nil if there is no valid template.
  private var variants: URLVariants?
  private var prototype: Prototype?
  /// The total size of the variants that had to be expanded and parsed as full tasks.
  private(set) var expandedBytes = 0

  init(types: TaskTypes, compiler: FetchCompiler) {
    self.types = types
    self.compiler = compiler
  }

  /// - Returns: the task, or nil if the line is a template.
  mutating func read(_ line: ArraySlice<UInt8>, secrets: ShardSecrets?) throws(TaskFailure) -> ShardedTask? {
    if let variant = ShardVariant(line) {
      guard let task = deriveFromPrototype(for: variant, bytes: line.count) else { return try parse(variant) }
      return ShardedTask(index: Int(variant.index), attempt: Int(variant.attempt), task)
    }
    guard line.first != UInt8(ascii: "[") else {
      let spelling = #"[index,attempt,"url"] or [index,attempt,"url","id"], in ASCII without spaces or escapes"#
      throw TaskFailure(.badArguments, "a variant must be \(spelling)", pointer: "")
    }
    guard let template = ShardVariant.template(in: line) else {
      return try ShardedTask(line, types: types, secrets: secrets, compiler: compiler)
    }
    variants = URLVariants(model: template)
    prototype = nil
    return nil
  }

  /// Expands a variant to a full task and parses that task, so that an invalid variant fails with the same error as the
  /// full task.
  private mutating func parse(_ variant: ShardVariant) throws(TaskFailure) -> ShardedTask {
    guard let expanded = variants?.task(url: variant.url, id: variant.id ?? variant.url) else {
      throw TaskFailure(.badArguments, "a variant needs an earlier template that is an http task", pointer: "")
    }
    expandedBytes += expanded.count
    var line: [UInt8] = []
    ShardTask.write(index: variant.index, attempt: variant.attempt, task: expanded[...], into: &line)
    let parsed = try ShardedTask(line.dropLast(), types: types, secrets: nil, compiler: compiler)
    if prototype == nil, case .success(let task) = parsed.draft { adopt(task, JSONValue(trusted: expanded[...])) }
    return parsed
  }

  /// Makes a fully parsed variant the source of later variants, if it is a valid `http` task.
  private mutating func adopt(_ task: CheckedTask, _ json: JSONValue) {
    guard task.type === HTTPTask.type, let adopted = URLVariants(model: json), let args = json["args"]?.detached,
      let plan = try? compiler.plan(args), var url = args["url"]?.string
    else { return }
    let host = url.withUTF8 { PlainURL.authority(of: $0.span) }
    variants = adopted
    prototype = Prototype(task: task, template: HTTPTask.Template(plan), plainHost: host)
  }

  /// Derives a task from `prototype` without parsing. Returns nil if `prototype` is not set yet, or the variant's URL
  /// is invalid.
  private func deriveFromPrototype(for variant: ShardVariant, bytes: Int) -> CheckedTask? {
    guard let prototype, var url = variant.url.string else { return nil }
    // Fast path: a URL on the same host whose path needs no normalization is used without being parsed.
    let target: URLTarget? =
      if let host = prototype.plainHost, let start = variants?.pathStart(of: variant.url),
        url.withUTF8({ PlainURL.isPlain($0.span, fromPath: start) })
      {
        URLTarget(url: url, host: host)
      } else {
        try? URLRules.client.target(Argument(variant.url))
      }
    guard let target else { return nil }
    // A variant has an ID only if the template has one. The ID defaults to the URL.
    let name = prototype.task.name == nil ? nil : variant.id?.string ?? url
    return CheckedTask(
      like: prototype.task, prototype.template.prepared(for: target), name: name, bytes: prototype.task.bytes + bytes)
  }
}
