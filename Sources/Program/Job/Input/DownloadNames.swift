import Fetch
import Flow
import HTTP
package import JSON

/// Finds the file names that several of a job's downloads want.
///
/// A store gives a name to the first download that asks for it, and a name with a hash to the others. Nodes with local
/// stores cannot see each other's files, so the tasks themselves have to say which names are shared.
package struct DownloadNames: Sendable {
  private struct File {
    /// Of its store and path.
    let key: Digest
    let path: SavePath
    let name: String
  }

  /// Bounds the memory, at about 300 MB. Later names are only compared with these.
  private static let limit = 10_000_000
  private static let marker = Array("\"save\"".utf8)

  /// By file, a part of the digest of the first request that wants it.
  private var claims: [Digest: (request: UInt32, isDerived: Bool)] = [:]
  private var shared: Set<Digest> = []
  /// An explicit path of different requests. It cannot get a hash.
  package private(set) var conflictingPath: String?
  package private(set) var hasSharedNames = false

  package init() {}

  package mutating func add(_ task: JSONValue) {
    for file in Self.files(of: task) {
      let request = UInt32(truncatingIfNeeded: Digest(task["args"]?.bytes ?? []).bits)
      guard let claim = claims[file.key] else {
        if claims.count < Self.limit { claims[file.key] = (request, file.path.isDerived) }
        continue
      }
      guard claim.request != request else { continue }
      shared.insert(file.key)
      if file.path.isDerived || claim.isDerived {
        hasSharedNames = true
      } else if conflictingPath == nil {
        conflictingPath = file.path.path(of: file.name)
      }
    }
  }

  /// The task with `save.shared_names`; nil if it shares no name with those that were added.
  package func marked(_ task: JSONValue) -> JSONValue? {
    guard hasSharedNames, let args = task["args"] else { return nil }
    let names = Set(Self.files(of: task).filter { $0.path.isDerived && shared.contains($0.key) }.map(\.name))
    guard !names.isEmpty else { return nil }
    var list = JSONWriter()
    list.array { for name in names.sorted() { $0.string(name) } }
    func marking(_ request: JSONValue?) -> JSONValue? {
      request?.setting(
        "save", to: request?["save"]?.setting(SaveArgument.sharedNamesKey, to: JSONValue(trusted: list.bytes[...])))
    }
    guard FetchKind(task: task) == .flow else { return task.setting("args", to: marking(args)) }
    return task.setting("args", to: args.setting(FlowOverrides.name, to: marking(args[FlowOverrides.name])))
  }

  /// The files whose names are known before the task runs. A crawl mirrors the site's paths, which are distinct.
  private static func files(of task: JSONValue) -> [File] {
    guard task.bytes.firstMatch(of: marker) != nil, let args = task["args"] else { return [] }
    switch FetchKind(task: task) {
    case .http where args["crawl"] == nil:
      return [file(args["url"]?.string, query: args["query"], args["save"])].compactMap(\.self)
    case .flow:
      let (flow, save) = (FlowOutline(args), args[FlowOverrides.name]?["save"])
      let saved = flow.requests.dropLast().filter { $0["get"] != nil } + flow.requests.suffix(1)
      return saved.compactMap { file(flow.url(of: $0), query: $0["query"], save) }
    case .http, nil: return []
    }
  }

  private static func file(_ url: String?, query: JSONValue?, _ save: JSONValue?) -> File? {
    guard let store = save?["store"]?.string, let text = url else { return nil }
    // A flow's URL may start with a variable.
    let address = text.hasPrefix("{{") ? "http://host/" + text : text
    let hasQuery = query.map { $0.members?.isEmpty == false || $0.elements?.isEmpty == false } ?? false
    let normalized = (ParsedURL(address)?.text ?? address) + (hasQuery ? "?" : "")
    guard let path = try? SavePath(save?["path"]?.string ?? "", url: normalized, owner: ""), let name = path.plainName,
      !name.contains("{{")
    else { return nil }
    return File(key: Digest(store).appending(Digest(path.path(of: name))), path: path, name: name)
  }
}
