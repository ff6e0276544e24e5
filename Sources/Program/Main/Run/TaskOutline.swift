import Batch
import Coordinator
import Fetch
import Flow
import JSON
import Messages

/// What `run` needs to know of one task, read in one pass.
struct TaskOutline {
  let bytes: ArraySlice<UInt8>
  private(set) var type = ""
  private(set) var args: JSONValue?
  private(set) var hasAttempts = false
  private(set) var hasKey = false
  private(set) var hasLimit = false
  /// It has `want` or `save`.
  private(set) var choosesValue = false
  /// GET or HEAD.
  private(set) var isRead = true
  /// Nil if only the nodes know.
  private(set) var isRepeatable: Bool?
  /// Its result may add tasks to the batch.
  private(set) var mayAddTasks = false
  /// It is a flow that may add a task which is not known to be repeatable.
  private(set) var addsNonRepeatable = false

  /// - Parameter identity: takes what the task does, and not how: the same job may be repeated with other attempts,
  ///   timeouts, limits, start times, proxies and columns, and must then not send its requests again.
  init(_ task: JSONValue, identity: inout BodyDigest) {
    bytes = task.bytes
    task.forEachMember { key, value in
      switch key {
      case "task": type = value.string ?? ""
      case "args": args = value
      case "attempts": hasAttempts = true
      case "key": hasKey = true
      case "limit": hasLimit = true
      case "repeatable": isRepeatable = value.bool
      default: break
      }
    }
    identity.take(slice: Array("\n\(type)".utf8)[...])
    isRepeatable = isRepeatable ?? TaskSpec.isRepeatable(type: type, args: args)
    guard FetchKind(type: type) == .http, let args else {
      readAdditions()
      identity.take(slice: args.map(withoutOverrides) ?? [])
      return
    }
    args.forEachMember { key, value in
      if key == "want" || key == "save" { choosesValue = true }
      if key == "next" || key == "crawl" { mayAddTasks = true }
      if key == "method" { isRead = ["GET", "HEAD"].contains(value.string?.uppercased() ?? "GET") }
      guard !(key == "want" || key == "proxy" || key == "timeout_s" || key == "max_body_bytes") else { return }
      identity.take(slice: Array("\n\(key.string):".utf8)[...])
      guard key == "next", value.kind == .object else { return identity.take(slice: value.bytes) }
      // `rows` comes from `--rows`, which is a choice of columns.
      for name in ["by", "while", "max_pages"] { identity.take(slice: (value[name] ?? .null).bytes) }
    }
  }

  /// A flow's bytes before `TaskLayers` appended the flags, as state directories of commit bcc77c34 identify it.
  private func withoutOverrides(_ args: JSONValue) -> ArraySlice<UInt8> {
    guard FetchKind(type: type) == .flow, let last = args.members?.last, last.key == FlowOverrides.name else {
      return args.bytes
    }
    return args.bytes[..<last.key.raw.startIndex].dropLast(2) + "}".utf8
  }

  private mutating func readAdditions() {
    guard FetchKind(type: type) == .flow else { return mayAddTasks = !["echo", "sleep", "fail"].contains(type) }
    let flow = FlowOutline(args)
    if flow.addsTasks { mayAddTasks = true }
    for child in flow.addedTasks {
      var unused = BodyDigest()
      let outline = TaskOutline(child, identity: &unused)
      if outline.isRepeatable != true || outline.addsNonRepeatable { addsNonRepeatable = true }
    }
  }
}
