import Digests
import Ignareo
import JSON
import Loop
import Messages

/// Assigns a source ID to the secrets and proxy of an embedded job (one that runs in this process, without a cluster).
/// The response cache records which sources received each response, because a server may send them different bodies.
///
/// Identical secrets and proxy map to the same ID. If a job is rerun with new values, they inherit the job's ID. The
/// cache's `sources` directory stores two mappings, as one file per key: values hash to source ID, and job hash to the
/// hash of the job's latest values.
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
    // No ID is inherited if another job has since taken over that ID, which removes the previous values' mapping.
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
