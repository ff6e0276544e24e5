import JSON
package import Messages

/// The task that checks whether a page was removed, after a link to it has disappeared.
///
/// It has a key of its own, no row and no quota, so a page that still exists is crawled only if a link leads to it.
package enum Probe {
  /// Nil unless the child is a page in the scope.
  package static func task(for child: ChildTask) -> ChildTask? {
    guard child.step?.kind == .page, let url = child.json["args"]?["url"] else { return nil }
    var probe = ChildTask(child.source, once: OnceKey(Array("probe ".utf8) + url.bytes))
    probe.changeStep { $0.kind = .probe }
    return probe
  }
}
