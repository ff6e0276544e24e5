import Batch
import Clockwork
import JSON
import Job

/// Reads a coordinator's record of retried tasks.
struct RetryLookup: Sendable {
  let client: ClusterClient

  func retries(of id: String) async throws(Failure) -> [RetryBatch] {
    if let linked = try await linkedRetries(of: id) { return linked }
    do {
      let ids = try await client.ask("/batches/\(id)")["retried_as"]?.elements?.compactMap(\.string) ?? []
      return ids.map { RetryBatch(batch: $0, links: []) }
    } catch {
      guard error.code == "no_batch" else { throw error }
      return []
    }
  }

  /// Nil at a released coordinator, which neither records nor accepts links.
  private func linkedRetries(of id: String) async throws(Failure) -> [RetryBatch]? {
    var (retries, query) = ([RetryBatch](), String?.some(""))
    while let current = query {
      let page: JSONValue
      do throws(Failure) { page = try await client.ask("/batches/\(id)/retries\(current)") } catch {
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

  /// The tasks, followed by their links; nil if there are none, or the coordinator would refuse them.
  func body(_ tasks: LineFile, _ links: [RetryLink]) async throws -> LineFile? {
    guard let first = links.first, try await linkedRetries(of: first.source.text) != nil else { return nil }
    let (body, reader) = (LineFile(), LineFile.Reader(tasks))
    while let piece = try reader.nextPiece() { try body.append(piece: piece) }
    for link in links { try body.append(link.json.bytes) }
    return body
  }
}
