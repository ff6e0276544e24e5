import HTTP
package import Pagination

/// The compiled arguments of one `http` task, or of one request of a flow (a task with several steps). `FetchCompiler`
/// makes it.
package struct FetchPlan: Sendable {
  /// The parts of a response that go into the result's value, as listed in the `want` argument.
  package struct ResponseParts: OptionSet, Sendable {
    /// In the order of their bits.
    static let names = ["status", "headers", "body", "json", "bytes", "timing", "html"]
    package static var status: ResponseParts { ResponseParts(rawValue: 1 << 0) }
    package static var headers: ResponseParts { ResponseParts(rawValue: 1 << 1) }
    package static var body: ResponseParts { ResponseParts(rawValue: 1 << 2) }
    package static var json: ResponseParts { ResponseParts(rawValue: 1 << 3) }
    package static var bytes: ResponseParts { ResponseParts(rawValue: 1 << 4) }
    package static var timing: ResponseParts { ResponseParts(rawValue: 1 << 5) }
    /// The body of a page that a crawl reads for its links. Unlike `body`, this does not cause other files to be
    /// downloaded.
    package static var html: ResponseParts { ResponseParts(rawValue: 1 << 6) }
    package static var content: ResponseParts { body.union(json) }

    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package var hasContent: Bool { !isDisjoint(with: .content) }
    package var showsBody: Bool { !isDisjoint(with: Self.body.union(.html)) }
  }

  /// Creates child tasks from a response, by pagination or by following links.
  package indirect enum Follower: Sendable {
    case pages(Paginator)
    /// A crawl. The selectors come from `follow`, and restrict which links are followed.
    case links(CrawlArgument, LinkSelectors?, hasCredentials: Bool)
  }

  package var request: FetchRequest
  package var wants = ResponseParts.status.union(.body)
  package var save: SaveArgument?
  package var extraction: PageExtraction?
  package var markdown: MarkdownArgument?
  /// The `ok_if` argument.
  package var condition: SuccessCondition?
  package var follower: Follower?

  package var isRepeatable: Bool { HTTPMethod.isIdempotent(request.method) }
}
