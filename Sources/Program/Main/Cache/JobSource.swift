import Digests
import Ignareo
import JSON
import Loop
import Messages

/// Names the `CacheSource` of an embedded job.
///
/// The same secrets and proxy are the same source, and new ones in the same job take it over. In the cache, a file for
/// the hash of those values holds the source's id, and one for the job holds the hash of its latest values.
struct JobSource: Sendable {
  let source: CacheSource
  private let id: String
  private let files: HashFiles
  private let values: String
  private let job: String?
  /// The job's earlier values, if the new ones take over their source.
  private let replaced: String?

  init(in cache: String, _ given: JobCredentials, _ secrets: Secrets) {
    let files = HashFiles(directory: "\(cache)/sources")
    self.files = files
    values = Digest.identifier("values", secrets.json.text, given.proxy ?? "")
    job = given.jobID.map { Digest.identifier("job", $0) }
    let known = secrets.isEmpty && given.proxy == nil ? "" : files[values]
    // Nothing is inherited if another job has taken that source over meanwhile.
    let earlier = job.flatMap { files[$0] }
    let inherited = earlier.flatMap { files[$0] }
    replaced = known == nil && inherited != nil ? earlier : nil
    id = known ?? inherited ?? Digest.identifier("source", String(UInt64.random(in: 0 ... .max)))
    source = CacheSource(id: id, includesProxy: given.proxy != nil)
  }

  var isRotated: Bool { replaced != nil }

  func record() throws(FileError) {
    guard !id.isEmpty else { return }
    // The earlier values may be another account's after all, which must not get this one's responses.
    if let replaced { try files.remove(replaced) }
    try files.set(values, to: id)
    if let job { try files.set(job, to: values) }
  }
}
