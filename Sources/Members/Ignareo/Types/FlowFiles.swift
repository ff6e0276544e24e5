internal import Digests
internal import Fetch
internal import JSON
internal import Messages

/// Identifies the files of one attempt at a flow, so that a rerun replaces them and no request replaces another's.
///
/// A step's headers and body do not count, because they may hold a token that each login renews.
/// Guarded by: the attempt's loop.
final class FlowFiles {
  private static let limit = 1 << 20

  private let account: String
  /// By step and URL: how many files with a derived name it has had.
  private var occurrences: [OnceKey: Int] = [:]
  /// By explicit path: the request that was saved there first.
  private var firstRequests: [OnceKey: OnceKey] = [:]

  /// Two flows may log in as different users and then request the same URL. Secrets count by their names.
  init(flow: JSONValue, masks: [SecretMask]) {
    let text = (flow["vars"]?.text ?? "") + (flow["steps"]?.text ?? "")
    let names = masks.flatMap { $0.names(in: text) }.joined(separator: ",")
    account = Digest.identifier(masks.reduce(text) { $1.identity(of: $0) }, names)
  }

  /// Call it once for a request, its retries and the later rounds of its poll.
  ///
  /// - Parameter url: with its secrets masked.
  func identify(_ save: SaveArgument, step: String, url: String, arguments: JSONValue) throws(TaskFailure) -> String {
    guard occurrences.count + firstRequests.count < Self.limit else {
      throw TaskFailure(.tooLarge, "a flow may save \(Self.limit) files; use `add` to make each download a task")
    }
    let path = "\(save.store) \(save.path)"
    guard save.isDirectory else {
      // A rerun may reach the path through another branch, or with a newly signed URL.
      let (key, request) = (OnceKey(path.utf8), OnceKey(step.utf8 + arguments.bytes))
      if firstRequests[key] == nil { firstRequests[key] = request }
      return Digest.identifier(account, path, firstRequests[key] == request ? "" : "\(request.hash)")
    }
    let key = OnceKey("\(path) \(step) \(url)".utf8)
    let occurrence = occurrences[key, default: 0]
    occurrences[key] = occurrence + 1
    return Digest.identifier(account, step, url, "\(occurrence)")
  }
}
