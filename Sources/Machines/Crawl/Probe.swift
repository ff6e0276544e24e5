import JSON
package import Messages

/// The task that checks whether a page was removed, after a link to it has disappeared.
///
/// A probe has its own deduplication key, produces no output row, and counts toward no page quota. A page that still
/// exists is thus crawled only if a link leads to it.
package enum Probe {
  /// Returns the probe for the child task's URL, or nil unless the child is a page in the crawl's scope.
  package static func task(for child: ChildTask) -> ChildTask? {
    guard child.step?.kind == .page, let url = child.json["args"]?["url"] else { return nil }
    var probe = ChildTask(child.source, once: OnceKey(Array("probe ".utf8) + url.bytes))
    probe.changeStep { $0.kind = .probe }
    return probe
  }
}
