import Digests
import Flags
import JSON
import Loop

/// Names the account of an embedded job's credentials, so that its entries stay apart from those of other accounts.
///
/// As with saved files, the same credentials are the same account, and new ones in the same job take it over. In the
/// cache, a file for the hash of the credentials and one for the job hold the account's id. A file for that id holds
/// the hash of its latest credentials.
struct CacheAccount: Sendable {
  /// Whether the job's earlier credentials were different.
  let isRotated: Bool
  /// Empty if no credential is written out in the command.
  private let id: String
  private let headers: [String]
  private let directory: String
  private let credentials: String
  private let job: String?

  init(in cache: String, _ submit: SubmitPlan, _ flags: ScannedFlags) {
    let given = JobCredentials(submit.request.overrides, template: submit.source.task, flags)
    let directory = "\(cache)/accounts"
    self.directory = directory
    headers = given.names
    credentials = Digest.identifier("credentials", given.text)
    job = given.jobID.map { Digest.identifier("job", $0) }
    let known = headers.isEmpty ? "" : Self.read(credentials, in: directory)
    let inherited = job.flatMap { Self.read($0, in: directory) }
    isRotated = known == nil && inherited != nil
    id = known ?? inherited ?? Digest.identifier("account", String(UInt64.random(in: 0 ... .max)))
  }

  /// The member `account` of `cache`.
  var argument: JSONValue {
    .object {
      $0.member("id", id)
      $0.member("headers", headers)
    }
  }

  func record() throws(FileError) {
    guard !id.isEmpty else { return }
    try Directory.create(directory)
    // The earlier credentials may be another account's after all, which must not get this one's responses.
    if let earlier = Self.read(id, in: directory), earlier != credentials {
      try Directory.removeFile("\(directory)/\(earlier)")
    }
    for case (let name?, let hash) in [(job, id), (id, credentials), (credentials, id)]
    where Self.read(name, in: directory) != hash {
      try AtomicFile.write(Array(hash.utf8), to: "\(directory)/\(name)")
    }
  }

  /// Nil unless the file holds a hash.
  private static func read(_ name: String, in directory: String) -> String? {
    let text = File.text(at: "\(directory)/\(name)")
    return !text.isEmpty && text.allSatisfy(\.isHexDigit) ? text : nil
  }
}
