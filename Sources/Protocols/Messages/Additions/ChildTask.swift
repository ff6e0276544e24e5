package import JSON

/// A task that the result of another task (its parent) adds to the batch, such as a link found by a crawl.
package struct ChildTask: Sendable {
  package enum Source: Sendable {
    /// A task object. It inherits each of these from its parent if it omits them: the task type, `attempts`,
    /// `priority`, `where` (the required node tags) and `limit` (the rate limit).
    case task(JSONValue)
    /// A patch that the coordinator applies to a copy of the parent task to produce the child. The node cannot apply
    /// it, because only the coordinator has the parent exactly as it was submitted.
    ///
    /// Objects are merged three levels deep, as in `{"args":{"vars":{"page":2}}}`. Any other value, including null,
    /// replaces the parent's value. As an exception, a null inside `limit` removes that member. The parent's `once`,
    /// `delay_s` and `start_at` are not inherited.
    case parentPatch(JSONValue)
  }

  package var source: Source
  /// The deduplication key. The batch accepts only the first task with this key.
  package let once: OnceKey?
  /// A batch-wide limit on child tasks. The batch skips this child if it has already accepted this many children that
  /// have a `quota`.
  package let quota: Int?
  /// A limit like `quota` that counts only the children for one site.
  package let siteQuota: SiteQuota?

  package init(_ source: Source, once: OnceKey? = nil, quota: Int? = nil, siteQuota: SiteQuota? = nil) {
    self.source = source
    self.once = once
    self.quota = quota
    self.siteQuota = siteQuota
  }

  package var json: JSONValue {
    switch source {
    case .task(let json), .parentPatch(let json): json
    }
  }

  init?(json: JSONValue) {
    var (source, once, quota): (Source?, OnceKey?, Int?)
    var siteQuota: SiteQuota?
    var isValid = true
    json.forEachMember { key, value in
      switch key {
      case "task": source = .task(value)
      case "again": source = .parentPatch(value)
      case "once":
        once = OnceKey(json: value)
        isValid = isValid && once != nil
      case "quota": quota = value.int
      case "site":
        siteQuota = SiteQuota(json: value)
        isValid = isValid && siteQuota != nil
      default: break
      }
    }
    guard let source, isValid else { return nil }
    self.init(source, once: once, quota: quota, siteQuota: siteQuota)
  }

  func write(into writer: inout JSONWriter) {
    writer.object { child in
      if let once {
        child.key("once")
        once.write(into: &child)
      }
      if let quota { child.member("quota", quota) }
      if let siteQuota {
        child.key("site")
        siteQuota.write(into: &child)
      }
      switch source {
      case .task(let json): child.member("task", json)
      case .parentPatch(let json): child.member("again", json)
      }
    }
  }
}
