import JSON
package import Messages

/// The task that checks whether a page was removed, after a link to it has disappeared.
///
/// It has a key of its own, no row and no quota, so a page that still exists is crawled only if a link leads to it.
package enum Probe {
  /// Nil unless the child is a page in the scope.
  package static func task(for child: ChildTask) -> ChildTask? {
    guard let args = child.json["args"], let url = args["url"], let crawl = args["crawl"],
      var step = CrawlStep(json: crawl), step.kind == .page
    else { return nil }
    step.kind = .probe
    let revision: CrawlRevision = CrawlStep.revision(of: crawl) == .checkingLinks ? .checkingLinks : .second
    let probe = child.json.setting("args", to: args.setting("crawl", to: .writing { step.write(revision, into: &$0) }))
    return ChildTask(.again(probe), once: OnceKey(Array("probe ".utf8) + url.bytes))
  }
}
