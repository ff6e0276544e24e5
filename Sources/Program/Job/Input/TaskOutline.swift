import Batch
import Fetch
import Flow
import JSON

/// The fields and traits that a job needs from one task, read in a single pass over the task's JSON.
///
/// A task is an `http` request, a flow (a task with several steps), or of a type that only the nodes know.
struct TaskOutline {
  private static let idName = ArraySlice("id".utf8)

  private(set) var bytes: ArraySlice<UInt8>
  private(set) var type = JSONValue.null
  private(set) var kind: FetchKind?
  private(set) var args: JSONValue?
  private(set) var id: JSONValue?
  /// The deduplication key.
  private(set) var once: String?
  private(set) var attempts: JSONValue?
  private(set) var timeout: JSONValue?
  /// The digest of `id` and `meta`, which are copied into the task's result.
  private(set) var idAndMeta = Digest()
  /// The digest of `meta` alone, from which `adopt` recomputes `idAndMeta` for another id.
  private var metaDigest = Digest()
  /// The digest of the fields that decide where and how the task runs.
  private(set) var scheduling = Digest()
  /// Whether the task has a rate-limit key.
  private(set) var hasRateLimitKey = false
  private(set) var hasLimit = false
  /// The path in the `body_file` argument.
  private(set) var uploadedPath: String?
  /// Whether the task uploads files with the `files` argument.
  private(set) var hasFiles = false
  private(set) var hasURL = false
  private(set) var hasBodyLimit = false
  /// Whether the task has `ok_if`.
  private(set) var hasCondition = false
  /// The union of the traits of the task's `http` arguments.
  private var traits: FetchArgument.Traits = []
  /// Whether the method is GET or HEAD.
  private(set) var isRead = true
  /// Whether the task is safe to run twice; nil if only the nodes know.
  private(set) var isRepeatable: Bool?
  /// Whether the task's result may add child tasks, as a crawl does.
  private(set) var mayAddTasks = false
  /// Whether the flow has a `wait_until` step.
  private(set) var hasTimedStep = false
  /// Whether the flow adds a child task that has side effects.
  private var addsSideEffects = false
  private var hasWritingStep = false

  /// Whether the task itself decides which parts of the response its result has, as with `want` or `save`.
  var choosesValue: Bool { traits.contains(.choosesValue) }
  var parsesBody: Bool { traits.contains(.parsesBody) }
  var hasSideEffects: Bool { isRepeatable != true || addsSideEffects }
  /// Whether the task changes data on the server. Unlike `hasSideEffects`, this includes PUT and DELETE, which are safe
  /// to retry, but would undo later edits if a rerun repeated them.
  var isWrite: Bool { hasSideEffects || !isRead || hasWritingStep }
  /// Whether the task uploads or downloads a file. Without a `timeout`, only an idle connection ends such a transfer.
  var transfersFile: Bool { uploadedPath != nil || hasFiles || choosesValue && args?["save"] != nil }
  var mayUpload: Bool { uploadedPath != nil || hasFiles || hasWritingStep }
  /// The files that the task uploads. Empty for a flow that saves files, because the flow may replace them itself.
  var uploads: [StoredFile] {
    let requests = kind == .flow ? FlowOutline(args).requests : args.map { [$0] } ?? []
    return kind == .flow && requests.contains { $0["save"] != nil } ? [] : requests.flatMap(StoredFile.all(in:))
  }
  /// The arguments that determine what the task requests: URLs, their queries, and a crawl's scope.
  var locations: [JSONValue] {
    guard kind == .flow else { return ["url", "query", "crawl"].compactMap { args?[$0] } }
    let flow = FlowOutline(args)
    return flow.requests.flatMap { [flow.url(of: $0).map(JSONValue.string), $0["query"]].compactMap(\.self) }
      + flow.addedTasks.flatMap { TaskOutline($0).locations }
  }
  /// Whether the task is a placeholder for an invalid row.
  var isPlaceholder: Bool { kind == nil && type.isString("fail") }

  init(_ task: JSONValue) {
    bytes = task.bytes
    task.forEachMember { key, value in
      switch key {
      case "task": type = value
      case "args": args = value
      case "id":
        id = value
        metaDigest = idAndMeta
        idAndMeta.insert(key.raw, value)
      case "meta":
        var meta = Digest()
        meta.insert(key.raw, value)
        idAndMeta.insert(contentsOf: meta)
        metaDigest.insert(contentsOf: meta)
      case "attempts": attempts = value
      case "timeout_s": timeout = value
      case "start_at": break
      default:
        scheduling.insert(key.raw, value)
        hasRateLimitKey = hasRateLimitKey || key == "key"
        hasLimit = hasLimit || key == "limit"
        if key == "repeatable" { isRepeatable = value.bool }
        if key == "once" { once = value.string }
      }
    }
    kind = type.isString("http") ? .http : FetchKind(type: type.string)
    switch kind {
    case .http: readRequest()
    case .flow: readFlow()
    // Apart from these built-in types, any task type may add tasks.
    case nil: mayAddTasks = !["echo", "sleep", "fail"].contains(type.string)
    }
    guard isRepeatable == nil else { return }
    isRepeatable = kind == .http && isRead ? true : TaskSpec.isRepeatable(type: type.string ?? "", args: args)
  }

  /// Turns this outline into that of `line`, which differs from this task only in its URL and id.
  mutating func adopt(_ variant: URLVariants.Variant, of line: ArraySlice<UInt8>) {
    bytes = line
    args = JSONValue(trusted: line[variant.args])
    id = variant.id
    idAndMeta = metaDigest
    if let id { idAndMeta.insert(Self.idName, id) }
  }

  private mutating func readRequest() {
    args?.forEachMember { key, value in
      guard let argument = FetchArgument(key) else { return }
      traits.formUnion(argument.traits)
      switch argument {
      case .url: hasURL = true
      case .method: isRead = ["GET", "HEAD"].contains(value.string?.uppercased() ?? "GET")
      case .files: hasFiles = true
      case .bodyFile: uploadedPath = value["path"]?.string
      case .okIf: hasCondition = true
      case .maxBodyBytes: hasBodyLimit = true
      default: break
      }
    }
    mayAddTasks = traits.contains(.addsTasks)
  }

  private mutating func readFlow() {
    let flow = FlowOutline(args)
    mayAddTasks = flow.addsTasks
    hasTimedStep = flow.hasTimedStep
    addsSideEffects = flow.addedTasks.contains { TaskOutline($0).hasSideEffects }
    hasWritingStep =
      flow.requests.contains { ($0["get"] ?? $0["head"]) == nil }
      || flow.addedTasks.contains { TaskOutline($0).isWrite }
  }
}
