import HTTP

/// A validated path for a downloaded file inside a store (a download destination). If the user gives no file name, the
/// name is derived from the URL. A derived name has fallbacks that end in a hash of the request, called the owner hash,
/// in case another download takes the plain name.
///
/// The path is split as bytes, because a slash followed by a combining mark is a single `Character`, and would not be
/// seen as a separator.
package struct SavePath: Sendable {
  package struct Invalid: Error, Equatable {
    package let reason: String
  }

  /// The directory in which a file with a derived name is saved.
  package enum Layout: Sendable {
    case flat
    /// In directories that mirror the URL's path.
    case tree
    /// Like `tree`, below a directory for the host.
    case hostTree
  }

  /// Names that start with this hold the store's own state.
  package static let reservedPrefix = ".ignareo"
  package static let maxNameBytes = 255
  /// The number of characters of the owner hash in the first fallback name.
  package static let shortSuffixLength = 8
  /// The limit of an S3 key.
  package static let maxPathBytes = 1_024
  private static let maxExtensionBytes = 16
  private static let slash = UInt8(ascii: "/")
  private static let dot = UInt8(ascii: ".")

  package let directories: [String]
  /// The file names to try, in order. An explicit path has one. A derived name has the plain name, and then two names
  /// with a short and a long hash suffix. The plain name is omitted if it is ambiguous or unusable.
  package let names: [String]
  /// The name with the short hash suffix, computed from the hash that an earlier run of this download may have used. A
  /// file that already exists under this name keeps it.
  package private(set) var formerName: String?

  /// Whether the name was derived from the URL, instead of given by the user.
  package var isDerived: Bool { names.count > 1 }
  /// The name without a hash, which other downloads may want too; nil if the name always gets a hash, in which case
  /// `names` has only the two hashed names.
  package var plainName: String? { names.count == 2 ? nil : names[0] }
  /// Every name under which this download's file may already exist.
  package var knownNames: [String] { formerName.map { names + [$0] } ?? names }
  /// The paths to try, in order, relative to the store.
  package var candidates: [String] { names.map(path(of:)) }

  package func path(of name: String) -> String {
    directories.isEmpty ? name : (directories + [name]).joined(separator: "/")
  }

  /// - Parameters:
  ///   - path: if it is empty or ends in a slash, the name is derived from `url`.
  ///   - owner: a hash of the request in hexadecimal.
  ///   - formerOwner: the hash that an earlier run may have used.
  ///   - isMarkdown: a derived name ends in `.md`.
  package init(
    _ path: String, url: String, owner: String, formerOwner: String? = nil, layout: Layout = .flat,
    isMarkdown: Bool = false
  )
    throws(Invalid)
  {
    let bytes = Array(path.utf8)
    guard bytes.first != Self.slash else { throw Invalid(reason: "must be relative to the store") }
    guard !bytes.contains(where: Self.isControl) else { throw Invalid(reason: "must not contain control characters") }
    let segments = bytes.split(separator: Self.slash, omittingEmptySubsequences: false)
    for segment in segments { try Self.check(segment) }
    let given = segments.dropLast().filter { !$0.isEmpty && $0 != [Self.dot] }.map(Self.text)
    directories = given + Self.directories(for: url, layout)
    let name = segments.last ?? []
    func derived(_ owner: String) -> [String] { Self.names(for: url, owner: owner, layout, isMarkdown: isMarkdown) }
    names = name.isEmpty || name == [Self.dot] ? derived(owner) : [Self.text(name)]
    if let formerOwner, isDerived { formerName = derived(formerOwner).dropLast().last }
    let longest = directories.reduce(names.last?.utf8.count ?? 0) { $0 + $1.utf8.count + 1 }
    guard longest <= Self.maxPathBytes else {
      throw Invalid(reason: "must not be longer than \(Self.maxPathBytes) bytes")
    }
  }

  private static func check(_ segment: ArraySlice<UInt8>) throws(Invalid) {
    guard segment != [dot, dot] else { throw Invalid(reason: "must not contain '..', which could leave the store") }
    guard segment.count <= maxNameBytes else { throw Invalid(reason: "has a name longer than \(maxNameBytes) bytes") }
    guard segment.first != dot || !text(segment).lowercased().utf8.starts(with: reservedPrefix.utf8) else {
      throw Invalid(reason: "has a name that starts with \(reservedPrefix), which is reserved")
    }
  }

  // MARK: Derived names

  /// Returns the directories that mirror the URL under `layout`. `/a` and `/a/b` may both be pages, so a file could
  /// take a directory's name. To prevent that, a directory whose name has an extension gets a `_` here, and a file
  /// without an extension gets a hash in `names(for:)`.
  private static func directories(for url: String, _ layout: Layout) -> [String] {
    guard layout != .flat else { return [] }
    let location = Array(url.utf8).prefix { $0 != UInt8(ascii: "#") && $0 != UInt8(ascii: "?") }
    // Drop the scheme. The first remaining segment is the host.
    let segments = location.split(separator: slash).dropFirst()
    let host = layout == .hostTree ? segments.prefix(1).map { sanitized(Array($0.prefix(maxNameBytes))) } : []
    let names = segments.dropFirst().dropLast(location.last == slash ? 0 : 1).map { segment in
      let name = sanitized(PercentEncoding.decoded(segment, plusIsSpace: false))
      return name.isEmpty || hasExtension(name) ? name + [UInt8(ascii: "_")] : name
    }
    // Directories beyond the length limit are left out. The file name's hash suffix still keeps files distinct.
    var bytesLeft = maxPathBytes / 2
    return (host + names).prefix {
      bytesLeft -= $0.count + 1
      return bytesLeft >= 0 && (1...maxNameBytes).contains($0.count)
    }.map { text($0[...]) }
  }

  /// A version number such as `v1.2` does not count as having an extension.
  private static func hasExtension(_ name: [UInt8]) -> Bool {
    // The arithmetic tests for an ASCII letter of either case.
    name.lastIndex(of: dot).map { name[($0 + 1)...].contains { ($0 | 0x20) &- 0x61 < 26 } } ?? false
  }

  /// Derives the file names to try from the URL: the plain name if it is usable, and then the two hashed names.
  private static func names(for url: String, owner: String, _ layout: Layout, isMarkdown: Bool) -> [String] {
    let address = Array(url.utf8).prefix { $0 != UInt8(ascii: "#") }
    let location = address.prefix { $0 != UInt8(ascii: "?") }
    // The first two segments are the scheme and the authority.
    let segment = location.split(separator: slash).dropFirst(2).last ?? []
    let isIndex = layout != .flat && location.last == slash
    var name = isIndex ? Array("index.html".utf8) : sanitized(PercentEncoding.decoded(segment, plusIsSpace: false))
    // An ambiguous name always gets a hash, because other URLs almost surely share it, and the winner should not depend
    // on timing. A name is ambiguous if it is empty, or if the URL ends in a slash or has a query. The exception is
    // `index.md` in a tree of Markdown, for which only the same page's `index.html` competes.
    let isAmbiguous =
      name.isEmpty || location.last == slash && !(isIndex && isMarkdown) || location.count < address.count
    if isMarkdown { name = markdownName(for: name.isEmpty ? Array("index".utf8) : name) }
    let unique = [shortSuffixLength, 32].map {
      suffixed(name.isEmpty ? Array("index".utf8) : name, owner.utf8.prefix($0))
    }
    let mayBeDirectory = layout != .flat && !hasExtension(name)
    return isAmbiguous || mayBeDirectory || name.count > maxNameBytes ? unique : [text(name[...])] + unique
  }

  /// Replaces an HTML extension with `.md`. Any other extension stays, because it may be part of a title such as
  /// `os.path`.
  private static func markdownName(for name: [UInt8]) -> [UInt8] {
    let ending = name.lastIndex(of: dot).map { name[$0...] } ?? []
    let isReplaced = [".html", ".htm", ".xhtml", ".md"].contains(text(ending).lowercased())
    return name.dropLast(isReplaced ? ending.count : 0) + Array(".md".utf8)
  }

  /// Valid UTF-8 that common file systems accept, and that is neither a hidden file nor a command-line option.
  private static func sanitized(_ decoded: [UInt8]) -> [UInt8] {
    var name = decoded.allSatisfy { $0 < 0x80 } ? decoded : Array(text(decoded[...]).utf8)
    for index in name.indices where isControl(name[index]) || isUnportable(name[index]) {
      name[index] = UInt8(ascii: "_")
    }
    while name.last == UInt8(ascii: " ") || name.last == dot { name.removeLast() }
    if let first = name.first, ".-~ ".utf8.contains(first) { name[0] = UInt8(ascii: "_") }
    return name
  }

  /// `cat.jpg` becomes `cat-SUFFIX.jpg`, shortened to fit.
  private static func suffixed(_ name: [UInt8], _ suffix: some Collection<UInt8>) -> String {
    let split = name.suffix(maxExtensionBytes).lastIndex(of: dot) ?? name.count
    let ending = [UInt8(ascii: "-")] + suffix + name[split...]
    var end = min(split, maxNameBytes - ending.count)
    // A cut before a continuation byte would split a character.
    while end < split, name[end] & 0xC0 == 0x80 { end -= 1 }
    return text(name[..<end] + ending)
  }

  private static func isControl(_ byte: UInt8) -> Bool { byte < 0x20 || byte == 0x7F }

  private static func isUnportable(_ byte: UInt8) -> Bool {
    switch Unicode.Scalar(byte) {
    case "/", "\\", ":", "*", "?", "\"", "<", ">", "|": true
    default: false
    }
  }

  private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
}
