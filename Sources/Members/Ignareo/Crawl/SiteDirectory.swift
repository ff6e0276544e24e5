package import Crawl
internal import Glibc
internal import HTTP
package import Loop

/// The site of a link check that reads a directory, or a preview with a public URL. Only a node that is embedded in the
/// command has one, so no task can name a directory to read.
package struct CheckedSite: Sendable {
  package let preview: SitePreview
  /// Nil for a preview server.
  let directory: SiteDirectory?

  package init(_ preview: SitePreview, directory: SiteDirectory? = nil) {
    self.preview = preview
    self.directory = directory
  }
}

/// The files of a static site. Nothing outside the directory is read or even examined. All methods block.
package final class SiteDirectory: Sendable {
  /// Linux's limit for one path.
  private static let maxSymbolicLinks = 40

  package let pageCount: Int
  let host: StaticHost
  /// The components of the directory's real path.
  private let root: [String]
  private let files: ReadableStore

  /// Lists the pages. `path` itself may be a symbolic link.
  package init(_ path: String, preview: SitePreview) throws(FileError) {
    let real = try Directory.resolve(path)
    let pages = try Self.pages(in: real)
    root = Self.components(of: real)
    files = ReadableStore([.directory(real)])
    host = StaticHost(preview, pages: pages)
    pageCount = pages.count
  }

  /// Returns what a static host responds to the URL, and the size of its file, if it has one.
  func response(to url: ParsedURL) throws -> (response: StaticHost.Response, bytes: Int) {
    let response = try host.response(to: url, lookUp: entry)
    guard case .file(let path, _, _) = response else { return (response, 0) }
    return try (response, files.open(path).status().size)
  }

  /// Returns the first `count` bytes of a file that `response(to:)` has named.
  func read(_ count: Int, of path: String) throws -> [UInt8] { try files.open(path).read(count, at: 0) }

  /// Returns the sorted relative paths of the HTML files. An entry that may be a directory but cannot be entered, such
  /// as a symbolic link, is listed too, so that the check reports it if it leads outside or nowhere.
  private static func pages(in root: String) throws(FileError) -> [String] {
    var pages: [String] = []
    var directories = [""]
    while let directory = directories.popLast() {
      for name in try Directory.names(in: "\(root)/\(directory)") {
        let path = directory + name
        // Nil for a name that is not UTF-8.
        let status = try? FileStatus(at: "\(root)/\(path)", followsLink: false)
        if status?.isDirectory == true {
          directories.append(path + "/")
        } else if StaticHost.isPage(name.utf8) || status?.isRegular != true && !name.contains(".") {
          pages.append(path)
        }
      }
    }
    return pages.sorted()
  }

  /// Resolves a path one component at a time, because realpath(3) would follow a symbolic link out of the directory.
  private func entry(at names: [String]) throws(FileError) -> StaticHost.Entry {
    var resolved = root
    var pending = Array(names.reversed())
    var linksLeft = Self.maxSymbolicLinks
    do throws(FileError) {
      while let name = pending.popLast() {
        if name == ".." { _ = resolved.popLast() } else if name != "." { resolved.append(name) }
        // A link may pass through the directory's parents, which are known to be real directories.
        guard !root.starts(with: resolved) else { continue }
        guard resolved.starts(with: root) else { return .outside }
        guard let target = try Directory.linkTarget(at: Self.path(of: resolved)) else { continue }
        guard linksLeft > 0 else { return .missing }
        linksLeft -= 1
        resolved.removeLast(target.utf8.first == UInt8(ascii: "/") ? resolved.count : 1)
        pending += Self.components(of: target).reversed()
      }
      guard resolved.starts(with: root) else { return .outside }
      let status = try FileStatus(at: Self.path(of: resolved), followsLink: false)
      guard status.isRegular else { return status.isDirectory ? .directory : .missing }
      return .file(resolved.dropFirst(root.count).joined(separator: "/"))
    } catch {
      guard [ENOENT, ENOTDIR, ENAMETOOLONG].contains(error.code) else { throw error }
      return .missing
    }
  }

  /// Splits bytes, because a slash and a combining mark after it are one `Character`.
  private static func components(of path: String) -> [String] {
    path.utf8.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }
  }

  private static func path(of components: [String]) -> String { "/" + components.joined(separator: "/") }
}
