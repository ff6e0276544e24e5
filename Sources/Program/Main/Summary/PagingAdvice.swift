import JSON
import Net

/// Warnings about pages that a paginated batch (`--next`) may have missed. A listing is the chain of pages that starts
/// from one request.
enum PagingAdvice {
  private static let explanations = [
    "max_pages": "stopped at the page cap, and may have more pages; --max-pages raises it",
    "while": "stopped at the condition of --next-while, and has more pages",
    "cycle": "stopped at a next URL or cursor that had been used before; if the server has more, check --next",
    "empty_pages": "stopped after 100 empty pages in a row; to continue beyond that, set --next-while or --max-pages",
    "offset_gap": "had a page with fewer rows than the counter's step, so rows may be missing; use the step +rows",
  ]

  static func notes(for batch: BatchStatus, _ client: ClusterClient) async -> [String] {
    let stops = batch.skipped.compactMap { reason, count in
      explanations[reason].map { "\(Quantity.counted(count, "listing")) \($0)" }
    }
    // `page_note` explains why a page had no next page. Many APIs omit the next-page field from their last page, so the
    // note matters only if the batch fetched no next page at all (`added` is 0).
    guard batch.added == 0, batch.ok > 0,
      let note = await firstResult(of: batch, client)?["value"]?["page_note"]?.string
    else { return stops }
    return stops + [Table.printable(note)]
  }

  private static func firstResult(of batch: BatchStatus, _ client: ClusterClient) async -> JSONValue? {
    var lines = LineSplitter()
    var first = JSONValue?.none
    try? await client.follow("/batches/\(batch.id)/results?status=ok") { chunk in
      try? lines.feed(chunk) { line, _ in first = first ?? (try? JSONValue.parse(line)) }
      return first == nil
    }
    return first
  }
}
