package import JSON

/// The `meta.choice` of a page to which only a `LocaleChoice` has led, such as `store=ca` or `lang=fr; region=ca`.
///
/// It is in `meta`, which added tasks inherit and which a node that does not know it ignores.
package struct ChoiceMark: Equatable, Sendable {
  private static let name = "choice"
  private static let choiceLimit = 8

  /// Never empty.
  package let choices: [LocaleChoice]

  package init?(_ choices: [LocaleChoice]) {
    guard !choices.isEmpty else { return nil }
    self.choices = Array(choices.prefix(Self.choiceLimit))
  }

  /// Nil also if the user has given the member a meaning of their own.
  package init?(meta: JSONValue?) {
    guard let text = meta?[Self.name]?.string else { return nil }
    self.init(text: text)
  }

  package init?(text: String) {
    let pairs = Array(text.utf8).split(separator: UInt8(ascii: ";"), maxSplits: Self.choiceLimit - 1)
    let choices = pairs.compactMap { pair -> LocaleChoice? in
      guard let equals = pair.firstIndex(of: .equals) else { return nil }
      return LocaleChoice(name: pair[..<equals].drop(while: \.isSpace), value: pair[(equals + 1)...])
    }
    guard choices.count == pairs.count else { return nil }
    self.init(choices)
  }

  /// Whether the children of a task with this `meta` can get a mark without losing what they would inherit.
  package static func isAbsent(in meta: JSONValue?) -> Bool { meta?[name]?.isNull != false }

  /// As in a `Cookie` header.
  package var text: String { choices.map(\.pair).joined(separator: "; ") }

  func adding(to meta: JSONValue?) -> JSONValue { (meta ?? .null).setting(Self.name, to: .string(text)) }

  /// For a child that must not inherit its parent's mark.
  static func removing(from meta: JSONValue?) -> JSONValue {
    .object { object in
      meta?.forEachMember { object.member($0, $1) }
      object.member(name, JSONValue.null)
    }
  }
}
