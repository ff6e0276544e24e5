internal import Digests
internal import Fetch
internal import JSON
internal import Messages

/// Computes an identity (a hash) for each file that one attempt of a flow saves. A flow is a task that sends a scripted
/// series of HTTP requests, called steps.
///
/// A rerun of a flow must replace its earlier files, but one request must never replace the file of another. The
/// identity is therefore stored with each file, and a download may replace only a file with its own identity.
///
/// A step's headers and body are normally not part of the identity, because they may contain a token that changes with
/// each login. They count only to distinguish different requests that save to one explicit path.
///
/// Guarded by: the attempt's loop.
final class FlowFiles {
  private static let maxFiles = 1 << 20

  /// A hash of the flow's variables and steps.
  private let flowHash: String
  /// The number of files saved so far under a name derived from the URL. The key is a hash of the destination, step and
  /// URL. (`OnceKey` serves only as a compact hash in this file.)
  private var occurrences: [OnceKey: Int] = [:]
  /// Maps the hash of each explicit path to the hash of the first request that was saved there.
  private var firstRequests: [OnceKey: OnceKey] = [:]

  /// The identity includes the flow's definition, because two flows may log in as different users and then request the
  /// same URL. Secrets are hashed by name instead of by value.
  init(flow: JSONValue, masks: [SecretMask]) {
    let text = (flow["vars"]?.text ?? "") + (flow["steps"]?.text ?? "")
    let names = masks.flatMap { $0.names(in: text) }.joined(separator: ",")
    flowHash = Digest.identifier(masks.reduce(text) { $1.identity(of: $0) }, names)
  }

  /// Returns the identity of a request's file. Call this once per request, and reuse the result for retries and
  /// repeated polls.
  ///
  /// - Parameter url: the request URL, with its secrets masked.
  func identify(_ save: SaveArgument, step: String, url: String, arguments: JSONValue) throws(TaskFailure) -> String {
    guard occurrences.count + firstRequests.count < Self.maxFiles else {
      throw TaskFailure(.tooLarge, "a flow may save \(Self.maxFiles) files; use `add` to make each download a task")
    }
    let path = "\(save.store) \(save.path)"
    guard save.isDirectory else {
      // The path is explicit. The first request for the path is identified by the path alone, because a rerun may reach
      // the path through another branch or with a newly signed URL. A different request for the same path also gets its
      // own hash, so it cannot overwrite the first request's file.
      let key = OnceKey(path.utf8)
      let request = OnceKey(step.utf8 + arguments.bytes)
      if firstRequests[key] == nil { firstRequests[key] = request }
      return Digest.identifier(flowHash, path, firstRequests[key] == request ? "" : "\(request.hash)")
    }
    // The name is derived from the URL. A step may request one URL several times, so each occurrence is numbered.
    let key = OnceKey("\(path) \(step) \(url)".utf8)
    let occurrence = occurrences[key, default: 0]
    occurrences[key] = occurrence + 1
    return Digest.identifier(flowHash, step, url, "\(occurrence)")
  }
}
