import Fetch
import Flow
import HTTP
package import JSON

/// Finds the file names that several of a job's downloads would use.
///
/// A store (a node's download destination) gives a name to the first download that asks for it, and a name with a hash
/// suffix to the others. Nodes with local stores cannot see each other's files, so the job must find these conflicts.
/// It marks each affected task by listing the contested names in `save.shared_names`.
package struct DownloadNames: Sendable {
  private struct File {
    let path: String
    let name: String
    /// Whether marking the task can give the file another name. This is false for a `save` in a step of a flow (a
    /// multi-step task), because marking the step would change the request hash that identifies the owner of the flow's
    /// files.
    let isRenamable: Bool
  }

  /// A download's request for a path.
  private struct Claim {
    /// The low 32 bits of the request's digest.
    let request: UInt32
    let isRenamable: Bool
  }

  /// The maximum number of tracked paths, which bounds memory at about 300 MB. Later paths are only compared with
  /// these.
  private static let maxPaths = 10_000_000
  /// Tasks without these bytes save nothing, and are skipped without parsing.
  private static let saveKeyBytes = Array("\"save\"".utf8)

  /// For each path, the first download that cannot be renamed, or else the first download.
  private var claims: [Digest: Claim] = [:]
  /// The digests of the contested paths that marking resolves.
  private var shared: Set<Digest> = []
  /// Whether any download can be marked.
  package private(set) var hasRenamable = false
  /// The first contested path that marking resolves.
  package private(set) var sharedPath: String?
  /// The first contested path that marking cannot resolve.
  package private(set) var conflictingPath: String?

  package init() {}

  package mutating func add(_ task: JSONValue) {
    for file in Self.files(of: task) {
      hasRenamable = hasRenamable || file.isRenamable
      let request = UInt32(truncatingIfNeeded: Digest(task["args"]?.bytes ?? []).bits)
      let key = Digest(file.path)
      let claim = Claim(request: request, isRenamable: file.isRenamable)
      guard let earlier = claims[key] else {
        if claims.count < Self.maxPaths { claims[key] = claim }
        continue
      }
      // Identical requests download the same file, so they do not conflict.
      guard earlier.request != request else { continue }
      if earlier.isRenamable || file.isRenamable {
        share(file.path)
      } else {
        conflictingPath = conflictingPath ?? file.path
      }
      if earlier.isRenamable, !file.isRenamable { claims[key] = claim }
    }
  }

  /// Registers the result of a row that is no longer in the input. Its file is still in some node's store.
  mutating func add(earlier result: JSONValue) {
    if let path = result["value"]?["path"]?.string, claims[Digest(path)]?.isRenamable == true { share(path) }
  }

  private mutating func share(_ path: String) {
    shared.insert(Digest(path))
    sharedPath = sharedPath ?? path
  }

  /// Returns the task with `save.shared_names` set; nil if none of its file names is contested.
  package func marked(_ task: JSONValue) -> JSONValue? {
    guard !shared.isEmpty, let args = task["args"] else { return nil }
    let names = Set(Self.files(of: task).filter { $0.isRenamable && shared.contains(Digest($0.path)) }.map(\.name))
    guard !names.isEmpty else { return nil }
    var list = JSONWriter()
    list.array { for name in names.sorted() { $0.string(name) } }
    func marking(_ request: JSONValue?) -> JSONValue? {
      let save = request?["save"]?.setting(SaveArgument.sharedNamesKey, to: JSONValue(trusted: list.bytes[...]))
      return request?.setting("save", to: save)
    }
    guard FetchKind(task: task) == .flow else { return task.setting("args", to: marking(args)) }
    return task.setting("args", to: args.setting(FlowOverrides.name, to: marking(args[FlowOverrides.name])))
  }

  /// The files whose names are known before the task runs. A crawl mirrors the site's paths, which are distinct.
  private static func files(of task: JSONValue) -> [File] {
    guard task.bytes.firstMatch(of: saveKeyBytes) != nil, let args = task["args"] else { return [] }
    switch FetchKind(task: task) {
    case .http where args["crawl"] == nil:
      // Only the response shows whether the file is converted to Markdown, so consider both names.
      return (MarkdownArgument.isRequested(in: args) ? [false, true] : [false]).compactMap {
        file(args["url"]?.string, of: args, args["save"], isMarkdown: $0)
      }
    case .flow:
      let flow = FlowOutline(args)
      guard flow.requests.allSatisfy({ $0["save"] == nil }) else {
        return flow.requests.compactMap { file(flow.url(of: $0), of: $0, $0["save"], isMarkable: false) }
      }
      // No step has its own `save`, so the flow's `save` applies to each GET step and to the last step.
      let saved = flow.requests.dropLast().filter { $0["get"] != nil } + flow.requests.suffix(1)
      return saved.compactMap { file(flow.url(of: $0), of: $0, args[FlowOverrides.name]?["save"]) }
    case .http, nil: return []
    }
  }

  /// Returns the file that a request saves; nil if it saves none, or if its name is not known in advance.
  private static func file(
    _ url: String?, of request: JSONValue, _ save: JSONValue?, isMarkable: Bool = true, isMarkdown: Bool = false
  ) -> File? {
    guard save?["store"]?.string != nil, var url else { return nil }
    // Normalize the URL unless the fast parser accepts it.
    if url.withUTF8({ PlainURL.authority(of: $0.span) }) == nil {
      // A flow's URL may start with a variable.
      if url.hasPrefix("{{") { url = "http://host/" + url }
      url = ParsedURL(url)?.text ?? url
    }
    // Arguments in `query` give the URL a query string, which can affect the file name.
    if request["query"]?.members?.contains(where: { !$0.value.isNull && $0.value.elements?.isEmpty != true }) == true {
      url += "?"
    }
    // A path that still contains a `{{` placeholder is known only when the task runs.
    guard let target = try? SavePath(save?["path"]?.string ?? "", url: url, owner: "", isMarkdown: isMarkdown),
      let name = target.plainName,
      case let path = target.path(of: name), !path.utf8.contains(UInt8(ascii: "{")) || !path.contains("{{")
    else { return nil }
    return File(path: path, name: name, isRenamable: isMarkable && target.isDerived)
  }
}
