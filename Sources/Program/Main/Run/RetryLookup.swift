import Batch
import Clockwork
import JSON
import Job

/// Asks the coordinator which batches have retried the tasks of a given batch. A link (`RetryLink`) maps tasks of the
/// original batch to the tasks that retry them.
struct RetryLookup: Sendable {
  let client: ClusterClient

  func retries(of id: String) async throws(Failure) -> [RetryBatch] {
    var retries = [RetryBatch]()
    // The query string for the next page; nil after the last page.
    var query = String?.some("")
    while let current = query {
      let page: JSONValue
      do throws(Failure) { page = try await client.fetchJSON("/batches/\(id)/retries\(current)") } catch {
        guard error.code == "no_batch" else { throw error }
        return retries
      }
      page["retries"]?.forEachElement { entry in
        let links = entry["links"]?.elements?.compactMap(RetryLink.init) ?? []
        if let batch = entry["id"]?.string { retries.append(RetryBatch(batch: batch, links: links)) }
      }
      query = page["next"]?.string.map { "?after=\($0)" }
    }
    return retries
  }

  /// Builds an upload body that has the tasks followed by their links. Returns nil if there are no links.
  static func body(_ tasks: LineFile, _ links: [RetryLink]) throws -> LineFile? {
    guard !links.isEmpty else { return nil }
    let body = LineFile()
    let reader = LineFile.Reader(tasks)
    while let piece = try reader.nextPiece() { try body.append(piece: piece) }
    for link in links { try body.append(link.json.bytes) }
    return body
  }
}
