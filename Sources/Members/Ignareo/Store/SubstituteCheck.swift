internal import Fetch
internal import HTTP
internal import Messages
internal import Net

/// Detects a successful response that is a substitute for the requested file: a login page, a 202 acknowledgment, or an
/// empty response. The check keeps such a response from silently replacing a file in the store (the directory or S3
/// bucket for downloads).
struct SubstituteCheck {
  /// The file extensions for which HTML content is unexpected.
  private static let dataExtensions = Set(
    """
    jpg jpeg png gif webp avif heic bmp tif tiff ico svg zip gz tgz tar bz2 xz zst 7z rar jar whl deb rpm iso dmg exe \
    pdf doc docx xlsx pptx epub mp3 mp4 mov mkv webm wav parquet csv tsv json jsonl ndjson
    """.split(separator: " "))

  let request: FetchRequest
  let target: SaveTarget
  let store: any Store
  let context: TaskContext
  /// Whether the download is part of a crawl that mirrors a site. Wikis and source browsers name their pages after
  /// files, so such a crawl expects HTML under any name.
  let isMirror: Bool

  /// Returns whether the response should be saved. Throws if the body is an HTML page where another file was expected.
  ///
  /// - Parameter firstBytes: the first bytes of the body, or nil if only an earlier attempt received them.
  func shouldSave(_ head: HTTPClientResponse.Head, firstBytes: [UInt8]?) async throws -> Bool {
    // If the task has an expected checksum, that checksum is more reliable than any of these heuristics.
    guard target.sha256 == nil, let firstBytes else { return true }
    // These responses do not contain a file (RFC 9110, sections 15.3.3, 15.3.5 and 15.3.6).
    if head.status == 204 || head.status == 205 || head.status == 202 && firstBytes.isEmpty {
      context.run.shared.warn(.nothingSaved, "\(Self.cause(head)); any earlier file was kept")
      return false
    }
    try await checkForPage(head, firstBytes)
    // An empty file is valid, so an error while reading the earlier file must not fail the download.
    if firstBytes.isEmpty, let earlier = try? await store.firstBytes(ofFileAt: target, context), !earlier.isEmpty {
      let cause = "\(URLTarget.forDisplay(head.url)) sent an empty body"
      // The remote file may really have become empty, but an HTML content type suggests an error page instead.
      guard head.mediaType != "text/html" else {
        context.run.shared.warn(.nothingSaved, "\(cause); the earlier file was kept")
        return false
      }
      context.run.shared.warn(.savedSubstitute, "\(cause), which replaced the earlier file")
    }
    // Save a 202 response with a warning, because the user may want the acknowledgment of an accepted POST.
    if head.status == 202, let earlier = try await store.firstBytes(ofFileAt: target, context), earlier != firstBytes {
      context.run.shared.warn(.savedSubstitute, "\(Self.cause(head)), and its receipt replaced the earlier file")
    }
    return true
  }

  /// Returns a failure if the head alone shows that the response is not the file, which is the case for an unexpected
  /// 202 response to a GET.
  func failure(_ head: HTTPClientResponse.Head) -> TaskFailure? {
    guard head.status == 202, request.method == "GET", !request.expected.listsExplicitly(202) else { return nil }
    let message = "\(Self.cause(head)); it is not ready, or a firewall intervened"
    var failure = TaskFailure(.httpStatus, message, isRetryable: true)
    failure.answer = TaskFailure.Answer(url: head.url, status: head.status)
    return failure
  }

  /// Throws or warns if the body is an HTML page although the file's name does not end in `.html` or `.htm`.
  private func checkForPage(_ head: HTTPClientResponse.Head, _ firstBytes: [UInt8]) async throws {
    let isLabeledHTML = head.mediaType == "text/html"
    // Continue only if the body looks like a page but the file is not named like one. As a cheap first test, the body
    // must be labeled as HTML, or its first visible ASCII character must be `<`. It then counts as a page if its
    // content is HTML, or if it is labeled as HTML and is plain text or empty.
    guard isLabeledHTML || firstBytes.first(where: { (0x21..<0x80).contains($0) }) == UInt8(ascii: "<"),
      case let targetExtension = Self.fileExtension(of: target.path.names[0]), targetExtension != "html",
      targetExtension != "htm",
      case let kind = FileKind(firstBytes), kind == .html || isLabeledHTML && (kind == .text || kind == .empty)
    else { return }
    let expectsData = Self.dataExtensions.contains(targetExtension)
    // The name promises data, such as `.pdf`, but the content is HTML.
    let isMisnamed = expectsData && kind == .html
    let earlierKind = try await store.firstBytes(ofFileAt: target, context).map(FileKind.init)
    // Whether the page is a substitute depends on the type of the file that it would replace.
    let isSubstitute =
      switch earlierKind {
      // An HTML page would replace a binary file, such as an image.
      case .media: true
      // The earlier file may be a page too, because an older release (bcc77c34) saved compressed pages without
      // decompressing them. That explanation fits only if this response is compressed and the name does not promise
      // data.
      case .gzip: expectsData || head.headers["content-encoding"] == nil
      case .text: isMisnamed
      case .html, .empty, nil:
        // The earlier file proves nothing. The page counts as a substitute only if the request was redirected to a URL
        // with another extension, as from `/report.pdf` to `/login`.
        isMisnamed && Self.fileExtension(of: request.url) == targetExtension
          && Self.fileExtension(of: head.url) != targetExtension
      }
    let cause =
      "\(URLTarget.forDisplay(head.url)) sent an HTML page, perhaps a login page, for '\(target.path.candidates[0])'"
    guard isSubstitute else {
      if isMisnamed, !isMirror {
        context.run.shared.warn(.savedSubstitute, "\(cause); check the URL and the credentials")
      }
      return
    }
    guard !request.ignoredChecks.has(.htmlForFile) else { return context.run.shared.warn(.check(.htmlForFile), cause) }
    let outcome = earlierKind == nil ? "nothing was saved" : "the earlier file was kept"
    let check = CheckFailure([.htmlForFile], "\(cause); \(outcome). Renew the credentials, or save the page as .html")
    var failure = TaskFailure(.assertion, check.message + (earlierKind == nil ? "" : " (which replaces that file)"))
    failure.answer = TaskFailure.Answer(url: head.url, status: head.status)
    throw failure
  }

  private static func fileExtension(of name: String) -> Substring {
    (name.prefix { $0 != "?" && $0 != "#" }.split(separator: ".").dropFirst().last ?? "").lowercased()[...]
  }

  /// The start of the error or warning message for a response that contains no file.
  private static func cause(_ head: HTTPClientResponse.Head) -> String {
    "\(URLTarget.forDisplay(head.url)) responded \(head.status) instead of sending a file"
  }
}
