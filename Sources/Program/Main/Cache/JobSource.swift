import Digests
import Ignareo
import JSON
import Loop
import Messages

/// Assigns an ID to the source of a job's requests, which means the secrets and the proxy with which they are sent.
/// Only an embedded job (one that runs in this process, without a cluster) uses this type.
///
/// A server may send different bodies to different sources, so the response cache records which sources received each
/// response. But a job that is rerun with a renewed secret should not have to download everything again. So values
/// (secrets and proxy) that the cache already knows keep their ID, and new values inherit the ID of the job's previous
/// run.
///
/// The cache's `sources` directory stores two mappings, with one file per key:
/// - the hash of the values, to the source ID
/// - the hash of the job ID, to the hash of that job's latest values
struct JobSource: Sendable {
  let source: CacheSource
  private let id: String
  private let files: HashFiles
  /// The hash of the secrets and the proxy.
  private let valuesHash: String
  private let jobHash: String?
  /// The hash of the job's previous values, if the new values inherit their source ID.
  private let replaced: String?

  init(in cache: String, _ credentials: JobCredentials, _ secrets: Secrets) {
    let files = HashFiles(directory: "\(cache)/sources")
    self.files = files
    valuesHash = Digest.identifier("values", secrets.json.text, credentials.proxy ?? "")
    jobHash = credentials.jobID.map { Digest.identifier("job", $0) }
    // A job with neither secrets nor a proxy has the empty ID, which is never stored.
    let existingID = secrets.isEmpty && credentials.proxy == nil ? "" : files[valuesHash]
    // Follow both mappings: from the job to its previous values, and from those to their ID. The second lookup fails if
    // another job has meanwhile replaced the same values, and this job then gets a new ID.
    let previousValuesHash = jobHash.flatMap { files[$0] }
    let inheritedID = previousValuesHash.flatMap { files[$0] }
    replaced = existingID == nil && inheritedID != nil ? previousValuesHash : nil
    id = existingID ?? inheritedID ?? Digest.identifier("source", String(UInt64.random(in: 0 ... .max)))
    source = CacheSource(id: id, includesProxy: credentials.proxy != nil)
  }

  /// Whether the secrets or the proxy have changed since the job's last run, and inherited its source ID.
  var isRotated: Bool { replaced != nil }

  /// Writes the two mappings to the cache directory.
  func record() throws(FileError) {
    guard !id.isEmpty else { return }
    // Unmap the previous values. They may belong to a different account, which must not get this account's responses.
    if let replaced { try files.remove(replaced) }
    try files.set(valuesHash, to: id)
    if let jobHash { try files.set(jobHash, to: valuesHash) }
  }
}
