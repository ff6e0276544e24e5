package import JSON

/// Marks a crawl task whose page was linked only from a page that set a `LocaleChoice` (a cookie that selects a
/// language, region or currency). The mark holds those cookies, such as `store=ca` or `lang=fr; region=ca`.
///
/// It is stored as the task's `meta.choice`, because added tasks inherit `meta`, and nodes that do not know the mark
/// ignore it.
package struct ChoiceMark: Equatable, Sendable {
  private static let name = "choice"
  /// Follows a cookie that is not for the whole site, as in RFC 2109: `lang=fr; $Path=/shop`.
  private static let pathPrefix = "$Path="
  private static let maxChoices = 8

  /// Never empty.
  package let choices: [LocaleChoice]

  package init?(_ choices: [LocaleChoice]) {
    guard !choices.isEmpty else { return nil }
    self.choices = Array(choices.prefix(Self.maxChoices))
  }

  /// Returns nil if `meta` has no mark, or if the user uses `meta.choice` for something else.
  package init?(meta: JSONValue?) {
    guard let text = meta?[Self.name]?.string else { return nil }
    self.init(text: text)
  }

  package init?(text: String) {
    // Each choice has up to two parts: the cookie and its path.
    var pairs = Array(text.utf8).split(separator: UInt8(ascii: ";"), maxSplits: 2 * Self.maxChoices - 1)
      .map { $0.drop(while: \.isSpace) }[...]
    var choices: [LocaleChoice] = []
    while let pair = pairs.popFirst() {
      let hasPath = pairs.first?.starts(with: Self.pathPrefix.utf8) == true
      let path = hasPath ? pairs.removeFirst().dropFirst(Self.pathPrefix.utf8.count) : [.slash]
      guard let equals = pair.firstIndex(of: .equals),
        let choice = LocaleChoice(name: pair[..<equals], value: pair[(equals + 1)...], path: path)
      else { return nil }
      choices.append(choice)
    }
    self.init(choices)
  }

  /// Whether the children of a task with this `meta` can get a mark without losing what they would inherit.
  package static func isAbsent(in meta: JSONValue?) -> Bool { meta?[name]?.isNull != false }

  package var text: String {
    let texts = choices.map {
      $0.path == [.slash] ? $0.pair : "\($0.pair); \(Self.pathPrefix)\(String(decoding: $0.path, as: UTF8.self))"
    }
    return texts.joined(separator: "; ")
  }

  /// The value of a `Cookie` header.
  package var header: String { choices.map(\.pair).joined(separator: "; ") }

  func adding(to meta: JSONValue?) -> JSONValue { (meta ?? .null).setting(Self.name, to: .string(text)) }

  /// Returns `meta` with the mark set to null, for a child task that must not inherit its parent's mark.
  static func removing(from meta: JSONValue?) -> JSONValue {
    .object { object in
      meta?.forEachMember { object.member($0, $1) }
      object.member(name, JSONValue.null)
    }
  }
}
