import Digests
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
  private let files: HashFiles
  private let credentials: String
  private let job: String?

  init(in cache: String, _ given: JobCredentials) {
    let files = HashFiles(directory: "\(cache)/accounts")
    self.files = files
    headers = given.names
    credentials = Digest.identifier("credentials", given.text)
    job = given.jobID.map { Digest.identifier("job", $0) }
    let known = headers.isEmpty ? "" : files[credentials]
    let inherited = job.flatMap { files[$0] }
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
    // The earlier credentials may be another account's after all, which must not get this one's responses.
    if let earlier = files[id], earlier != credentials { try files.remove(earlier) }
    for case (let name?, let hash) in [(job, id), (id, credentials), (credentials, id)] {
      try files.set(name, to: hash)
    }
  }
}
