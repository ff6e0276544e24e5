import Digests
import JSON
import Loop

/// Assigns an account ID to the credentials of an embedded job (one that runs in this process, without a cluster).
///
/// The response cache keeps each account's entries separate, so that one user never gets another's responses. But
/// tokens expire, and a job that is rerun with a fresh token should not lose its cache. So credentials that the cache
/// already knows keep their account, and new credentials inherit the account of the job's previous run.
///
/// The cache's `accounts` directory stores three mappings, with one file per key:
/// - the hash of the credentials, to the account ID
/// - the hash of the job ID, to the account ID
/// - the account ID, to the hash of its latest credentials
struct CacheAccount: Sendable {
  /// Whether the credentials are new and inherited the account from an earlier run of the job.
  let isRotated: Bool
  /// The account ID. Empty if the command contains no literal credentials.
  private let id: String
  /// The names of the headers that carry the credentials.
  private let headers: [String]
  private let files: HashFiles
  private let credentialsHash: String
  private let jobHash: String?

  init(in cache: String, _ credentials: JobCredentials) {
    let files = HashFiles(directory: "\(cache)/accounts")
    self.files = files
    headers = credentials.names
    credentialsHash = Digest.identifier("credentials", credentials.text)
    jobHash = credentials.jobID.map { Digest.identifier("job", $0) }
    let existingID = headers.isEmpty ? "" : files[credentialsHash]
    let inheritedID = jobHash.flatMap { files[$0] }
    isRotated = existingID == nil && inheritedID != nil
    id = existingID ?? inheritedID ?? Digest.identifier("account", String(UInt64.random(in: 0 ... .max)))
  }

  /// The value of `cache.account` in the tasks' arguments.
  var argument: JSONValue {
    .object {
      $0.member("id", id)
      $0.member("headers", headers)
    }
  }

  /// Writes the three mappings to the cache directory.
  func record() throws(FileError) {
    guard !id.isEmpty else { return }
    // Unmap the previous credentials. They may belong to a different account, which must not get this account's
    // responses.
    if let earlier = files[id], earlier != credentialsHash { try files.remove(earlier) }
    // Each pair is a key and its value. The first pair is skipped if the job has no ID.
    for case (let name?, let hash) in [(jobHash, id), (id, credentialsHash), (credentialsHash, id)] {
      try files.set(name, to: hash)
    }
  }
}
