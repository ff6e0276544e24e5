import Batch
import Clockwork
import JSON
import Job

/// Asks the coordinator which batches have retried the tasks of a given batch. A link (`RetryLink`) maps tasks of the
/// original batch to the tasks that retry them.
struct RetryLookup: Sendable {
  let client: ClusterClient

  func retries(of id: String) async throws(Failure) -> [RetryBatch] {
    // For an older coordinator, fall back to the ids of the retry batches, without links.
    if let linked = try await linkedRetries(of: id) { return linked }
    do {
      let ids = try await client.fetchJSON("/batches/\(id)")["retried_as"]?.elements?.compactMap(\.string) ?? []
      return ids.map { RetryBatch(batch: $0, links: []) }
    } catch {
      guard error.code == "no_batch" else { throw error }
      return []
    }
  }

  /// Returns nil if the coordinator runs an older release, which neither records nor accepts links.
  private func linkedRetries(of id: String) async throws(Failure) -> [RetryBatch]? {
    var retries = [RetryBatch]()
    // The query string for the next page; nil after the last page.
    var query = String?.some("")
    while let current = query {
      let page: JSONValue
      do throws(Failure) { page = try await client.fetchJSON("/batches/\(id)/retries\(current)") } catch {
        // `not_found` means that the coordinator lacks this endpoint, and `no_batch` that the batch no longer exists.
        guard error.code == "not_found" || error.code == "no_batch" else { throw error }
        return error.code == "no_batch" ? retries : nil
      }
      page["retries"]?.forEachElement { entry in
        let links = entry["links"]?.elements?.compactMap(RetryLink.init) ?? []
        if let batch = entry["id"]?.string { retries.append(RetryBatch(batch: batch, links: links)) }
      }
      query = page["next"]?.string.map { "?after=\($0)" }
    }
    return retries
  }

  /// Builds an upload body that has the tasks followed by their links. Returns nil if there are no links, or if the
  /// coordinator does not support them.
  func body(_ tasks: LineFile, _ links: [RetryLink]) async throws -> LineFile? {
    guard let first = links.first, try await linkedRetries(of: first.source.text) != nil else { return nil }
    let body = LineFile()
    let reader = LineFile.Reader(tasks)
    while let piece = try reader.nextPiece() { try body.append(piece: piece) }
    for link in links { try body.append(link.json.bytes) }
    return body
  }
}
