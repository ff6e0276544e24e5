/// The position of a placeholder in a URL template. The position determines how the placeholder's value is encoded and
/// validated:
///
/// - If a URL delimiter in the value can only be meant as data, such as an `&` in the value for `?q={{q}}`, the value
///   is percent-encoded.
/// - A delimiter may be meant as either data or URL syntax, such as a `/` in the value for `/users/{{id}}`. Such a
///   value is rejected if the request has side effects, meaning that its HTTP method is not safe (RFC 9110, section
///   9.2.1).
/// - Every other value is inserted unchanged. When a job is run again, its requests are matched to those of the earlier
///   run by their exact bytes. Encoding a value that the earlier run inserted unchanged would make the request look
///   new.
package struct URLSlot {
  /// An error for a value that could change which resource the URL refers to. The error message never quotes the value,
  /// because the value may be a password.
  package struct AmbiguousValueError: Error {
    /// The problem with the value, as a sentence without its subject, such as "is empty".
    fileprivate let reason: String
    /// The template function to suggest, or nil if the user must correct the value itself.
    fileprivate var suggestedFunction: TextFunction? = .url

    /// Returns the error message with a suggested fix.
    ///
    /// - Parameter placeholder: The placeholder as the user wrote it, without braces.
    package func message(about placeholder: String) -> String {
      let advice = suggestedFunction.map {
        "Write {{\(placeholder)|\($0)}} to \($0 == .trim ? "remove it" : "send it as one name")"
      }
      return "{{\(placeholder)}} \(reason), so a request with side effects could reach the wrong resource. "
        + "\(advice ?? "Correct the value"), or use {{\(placeholder)|raw}} to insert it unchanged"
        + (reason.contains("#") ? ", in which case nothing from the '#' on is sent" : "")
    }
  }

  /// A component of a URL. `start` means that no `://` precedes the placeholder, so the placeholder is expected to
  /// supply the base URL.
  private enum Component { case start, authority, path, query, fragment }

  /// The maximum number of template pieces to examine after a placeholder. It bounds the work for a URL with many
  /// placeholders.
  private static let maxLookaheadPieces = 8

  private let component: Component
  /// The rendered text from the start of `component` up to the placeholder. It includes the `/` that starts a path or
  /// the `?` that starts a query.
  private let before: ArraySlice<UInt8>
  /// The template text after the placeholder, up to the fragment. Each later placeholder is replaced by the letter `x`,
  /// so that it counts as ordinary text.
  private let after: ArraySlice<UInt8>

  /// Returns the text to insert for the placeholder `pieces[index]`: `value`, percent-encoded if necessary.
  ///
  /// - Parameters:
  ///   - renderedURL: The rendered text of the pieces before `index`.
  ///   - isNull: Whether `value` is the text of a JSON null.
  ///   - name: The name of the table column or variable that the placeholder refers to. If the name ends in `path`,
  ///     slashes in the value are accepted as path separators.
  ///   - hasSideEffects: Whether the request has an unsafe HTTP method, such as POST or DELETE.
  ///   - isFromServer: Whether the value came from the same server that this request goes to. If so, slashes in the
  ///     value are accepted as path separators, regardless of `name`.
  package static func fill(
    _ index: Int, of pieces: [Template.Piece], after renderedURL: [UInt8], with value: [UInt8], isNull: Bool,
    name: @autoclosure () -> String, hasSideEffects: Bool, isFromServer: @autoclosure () -> Bool = false
  ) throws(AmbiguousValueError) -> [UInt8] {
    guard case .reference(let reference) = pieces[index], !reference.functions.contains(.raw) else { return value }
    if Template.isQueryValue(index, of: pieces, after: renderedURL) {
      let encoded = reference.queryValue(value)
      // A `+` may be a literal plus sign or an encoded space. It is accepted as a space only if the value is evidently
      // percent-encoded already: the value contains a `%`, and encoding left it unchanged.
      if hasSideEffects, encoded.contains(.plus), !value.contains(.percent) || encoded != value {
        throw AmbiguousValueError(reason: "contains '+', which a server reads as a space")
      }
      return encoded
    }
    guard hasSideEffects || value.contains(where: \.endsPath) else { return value }
    // Fast path: an alphanumeric value after a slash needs neither encoding nor validation.
    if renderedURL.last == .slash, !isNull, !value.isEmpty, value.allSatisfy(\.isAlphanumeric) { return value }
    let slot = URLSlot(renderedURL: renderedURL, following: pieces[(index + 1)...].prefix(maxLookaheadPieces))
    let isPath = slot.isPathValue(value, name: name())
    if !isPath, slot.hasLiteralDelimiter(value) { return PlaceholderPercentEncoding.encoded(value) }
    guard hasSideEffects else { return value }
    switch slot.component {
    case .start: try slot.check(base: value)
    case .authority where !isPath: try slot.check(authority: isNull ? [] : value)
    case .authority, .path:
      if isNull { throw AmbiguousValueError(reason: "is null", suggestedFunction: nil) }
      try slot.check(path: value, isPath: isPath, allowsSlashes: value.contains { $0 != .slash } && isFromServer())
      // Java servlet containers treat a `;` in a path segment as the start of matrix parameters (`;name=value`). If the
      // value also contains `=`, it may be meant as such a parameter, so it is rejected as ambiguous. If it contains no
      // `=`, the `;` is data and is encoded.
      guard !isPath, value.contains(.semicolon) else { break }
      if value.contains(.equals) { try slot.reject(";", in: value) }
      return value.flatMap { $0 == .semicolon ? Array("%3B".utf8) : [$0] }
    case .query: try slot.check(query: value)
    case .fragment: break
    }
    return value
  }

  private init(renderedURL: [UInt8], following: ArraySlice<Template.Piece>) {
    let rest = following.flatMap {
      if case .literal(let text) = $0 { Array(text.utf8) } else { [UInt8.placeholderMask] }
    }
    after = Self.masked(rest).prefix { $0 != .hash }
    let url = Self.masked(renderedURL)
    // The rendered text can still contain placeholders, which are substituted later by the cluster node that sends the
    // request. If the URL starts with such a placeholder, it stands for a base URL that may include a path and a query.
    // An `&` after it is therefore assumed to be in the query, even if no `?` precedes it.
    let hasUnknownBase = renderedURL.starts(with: "{{".utf8)
    if url.contains(.hash) {
      component = .fragment
      before = []
    } else if let delimiterIndex = url.firstIndex(where: { $0 == .question || hasUnknownBase && $0 == .ampersand }) {
      component = .query
      before = url[delimiterIndex...]
    } else if let start = url.firstRange(of: "://".utf8)?.upperBound {
      let slash = url[start...].firstIndex(of: .slash)
      component = slash == nil ? .authority : .path
      before = url[(slash ?? start)...]
    } else {
      component = hasUnknownBase ? .path : .start
      before = url[...]
    }
  }

  /// Replaces each `{{…}}` in `text` with the letter `x`, so that a `/` or `?` between the braces is not mistaken for
  /// URL syntax. Such placeholders are substituted later, by the cluster node that sends the request.
  private static func masked(_ text: [UInt8]) -> [UInt8] {
    guard text.contains(UInt8(ascii: "{")) else { return text }
    var masked = [UInt8]()
    var rest = text[...]
    while let open = rest.firstRange(of: "{{".utf8), let close = rest[open.upperBound...].firstRange(of: "}}".utf8) {
      masked += rest[..<open.lowerBound] + [.placeholderMask]
      rest = rest[close.upperBound...]
    }
    return masked + rest
  }

  // MARK: Classifying the value

  /// Whether the placeholder directly follows a letter or digit.
  private var followsAlphanumeric: Bool { before.last?.isAlphanumeric == true }
  /// Whether the template has another path segment after the placeholder.
  private var pathContinues: Bool { after.prefix { $0 != .question }.contains(.slash) }
  /// Whether the placeholder is in the `user:password@` part of the URL. Meaningful only if `component` is
  /// `.authority`.
  private var isInUserInfo: Bool { after.prefix { $0 != .slash && $0 != .question }.contains(.at) }

  /// Returns whether the value is a path rather than a single path segment. That requires the placeholder to be in the
  /// host, port or path, and one of these conditions to hold:
  /// - The value starts with `/` or `?`, and the placeholder directly follows a letter, a digit or the `]` of an IPv6
  ///   address.
  /// - The placeholder starts the path and no other segment follows, as in `https://example.com/{{page}}`.
  /// - The placeholder is in the path and `name`, without its functions, ends in `path` (case-insensitive).
  private func isPathValue(_ value: [UInt8], name: String) -> Bool {
    guard component == .path || component == .authority && !isInUserInfo else { return false }
    if followsAlphanumeric || before.last == UInt8(ascii: "]"), value.first == .slash || value.first == .question {
      return true
    }
    guard component == .path else { return false }
    return before == [.slash] && !pathContinues || name.prefix { $0 != "|" }.lowercased().hasSuffix("path")
  }

  /// Returns whether the first `#` or `?` in the value must be data, as in `C#`. That is assumed if reading it as URL
  /// syntax would start an empty fragment or query, or would cut off the rest of the template's path.
  ///
  /// Returns false if the placeholder is not in the path. Also returns false if the value starts with `#` or `?`, or
  /// contains `/`, `\`, `=` or `%`, since such a value may be meant as URL syntax.
  private func hasLiteralDelimiter(_ value: [UInt8]) -> Bool {
    guard component == .path, let delimiterIndex = value.firstIndex(where: \.endsPath), delimiterIndex > 0,
      value.first(of: "/\\=%") == nil
    else { return false }
    return pathContinues || delimiterIndex == value.count - 1 && after.first?.isAlphanumeric != true
  }

  // MARK: Validation for requests with side effects

  /// Throws if `value` contains any of the characters in `delimiters`.
  private func reject(_ delimiters: String, in value: [UInt8], suggestedFunction: TextFunction? = .url)
    throws(AmbiguousValueError)
  {
    if let byte = value.first(of: delimiters) {
      throw AmbiguousValueError(reason: "contains '\(Unicode.Scalar(byte))'", suggestedFunction: suggestedFunction)
    }
  }

  /// Rejects a value that would turn the template text after it into part of a fragment or query. A `#` is rejected if
  /// any text follows the placeholder. A `?` is rejected if that text starts with `/`, `?` or `.`.
  private func check(base value: [UInt8]) throws(AmbiguousValueError) {
    guard let next = after.first else { return }
    try reject("/?.".utf8.contains(next) ? "#?" : "#", in: value, suggestedFunction: nil)
  }

  /// Validates a value in the authority (user information, host and port), rejecting one that could change the host in
  /// an unintended way.
  private func check(authority value: [UInt8]) throws(AmbiguousValueError) {
    if isInUserInfo { return try reject("/\\?#", in: value) }
    let beginsHost = before.isEmpty || before.last == .at
    // In `https://example.com{{path}}`, a value that starts with a letter or digit would extend the host or the port. A
    // value that starts with `/` or `?` counts as a path and does not reach this function.
    let expectsPath = followsAlphanumeric && after.isEmpty && before.first(of: ".:") != nil
    if value.isEmpty, expectsPath || before.last == .colon || beginsHost && after.first?.isAlphanumeric != true {
      throw AmbiguousValueError(reason: "is empty", suggestedFunction: nil)
    }
    if expectsPath, value.first != .colon {
      throw AmbiguousValueError(reason: "follows the host without a '/'", suggestedFunction: nil)
    }
    // In `https://{{site}}/items`, the value supplies the whole host and may continue with a path.
    let isBase = beginsHost && after.first.map { $0 == .slash || $0 == .question || $0 == .placeholderMask } ?? true
    if isBase { try check(base: value) } else { try reject("/\\?#@", in: value, suggestedFunction: nil) }
  }

  /// Validates a value in the path.
  ///
  /// - Parameters:
  ///   - isPath: Whether the value is a path, which may have a query, rather than a single segment.
  ///   - allowsSlashes: Whether to accept `/` even if the value is a single segment.
  private func check(path value: [UInt8], isPath: Bool, allowsSlashes: Bool) throws(AmbiguousValueError) {
    // After a letter or digit, as in `/report{{suffix}}`, the placeholder is an optional suffix and may be empty.
    if value.isEmpty, !followsAlphanumeric { throw AmbiguousValueError(reason: "is empty", suggestedFunction: nil) }
    let scalars = String(decoding: value, as: UTF8.self).unicodeScalars
    // The HTTP client trims whitespace from the end of a URL, so it would silently change a value at that position.
    if after.isEmpty, let last = scalars.last?.properties, last.isWhitespace || last.generalCategory == .format {
      throw AmbiguousValueError(reason: "ends with whitespace", suggestedFunction: .trim)
    }
    let path = Array(value.prefix { !$0.endsPath })
    if hasDotSegment(with: path) {
      throw AmbiguousValueError(reason: "makes a '.' or '..' segment", suggestedFunction: nil)
    }
    if !isPath {
      try reject(allowsSlashes ? "\\?#" : "/\\?#", in: value)
    } else if value.last?.endsPath == true {
      try reject("?#", in: value, suggestedFunction: value.contains(.slash) ? nil : .url)
    } else if value.first != .slash, value.first != .question {
      try reject(
        value.contains(.equals) ? "#" : "?#", in: value, suggestedFunction: value.contains(.slash) ? nil : .url)
    }
    try check(base: value)
    if !isPath, PlaceholderPercentEncoding.hasAccidentalEscape(path) { try reject("%", in: path) }
  }

  /// Returns whether inserting `path` creates a `.` or `..` segment, even a percent-encoded one. A `..` next to an
  /// encoded slash, as in `..%2Fadmin`, also counts, because nginx decodes `%2F` before it resolves `..`.
  private func hasDotSegment(with path: [UInt8]) -> Bool {
    func segments(of text: [UInt8]) -> [[UInt8]] {
      text.split { $0 == .slash || $0 == UInt8(ascii: "\\") }.map(Array.init)
    }
    let start = before.lastIndex(of: .slash) ?? before.startIndex
    let surroundingPath = Array(before[start...] + path + after.prefix { $0 != .slash && $0 != .question })
    return segments(of: surroundingPath).map(PlaceholderPercentEncoding.decoded).contains {
      $0 == [.dot] || segments(of: $0).contains([.dot, .dot])
    }
  }

  /// Validates a value in the query. A value that is part of one parameter, as in `?q=a{{x}}`, must contain neither `#`
  /// nor `&`. A value that supplies whole parameters, as in `?{{parameters}}`, may contain `&`.
  private func check(query value: [UInt8]) throws(AmbiguousValueError) {
    let parameter = before[(before.lastIndex(of: .ampersand) ?? before.startIndex)...]
    let isInParameter = parameter.contains(.equals) && value.first != .ampersand || after.first == .equals
    try reject(isInParameter ? "#&" : "#", in: value, suggestedFunction: isInParameter ? .url : nil)
  }
}

extension UInt8 {
  fileprivate static let slash = UInt8(ascii: "/")
  fileprivate static let question = UInt8(ascii: "?")
  fileprivate static let hash = UInt8(ascii: "#")
  fileprivate static let ampersand = UInt8(ascii: "&")
  fileprivate static let equals = UInt8(ascii: "=")
  fileprivate static let at = UInt8(ascii: "@")
  fileprivate static let dot = UInt8(ascii: ".")
  fileprivate static let colon = UInt8(ascii: ":")
  /// The ordinary letter that stands for a placeholder whose value is not known yet.
  fileprivate static let placeholderMask = UInt8(ascii: "x")
  fileprivate static let plus = UInt8(ascii: "+")
  fileprivate static let percent = UInt8(ascii: "%")
  fileprivate static let semicolon = UInt8(ascii: ";")

  fileprivate var endsPath: Bool { self == .question || self == .hash }
  /// Whether the byte is an ASCII letter or digit. `| 0x20` lowercases a letter, 0x61 is `a`, and 0x30 is `0`.
  var isAlphanumeric: Bool { (self | 0x20) &- 0x61 < 26 || self &- 0x30 < 10 }
}

extension Collection<UInt8> {
  fileprivate func first(of characters: String) -> UInt8? { first { characters.utf8.contains($0) } }
}
