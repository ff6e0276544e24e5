package import HTML
package import JSON
import Messages

/// The argument `extract` of `http`: fields of the value, selected from the page by CSS selectors.
package struct FieldSelectors: Sendable {
  package struct TooLarge: Error { package let message: String }

  private struct Field: Sendable {
    let name: String
    let isList: Bool
    let selector: Selector
    let pointer: String

    func tooLarge(_ problem: String) -> TooLarge {
      TooLarge(message: "\(pointer) \(problem); use a more specific selector")
    }
  }

  package static let reservedNames = [
    "status", "url", "http_version", "headers", "body", "body_base64", "json", "bytes", "timing_ms",
  ]

  private let fields: [Field]
  /// If false, the start of a page may decide all fields.
  package let needsWholePage: Bool

  init(_ argument: Argument) throws(ArgumentError) {
    guard let count = argument.value.members?.count, (1...FetchLimits.extractedFields).contains(count) else {
      throw argument.refused(
        "must be an object of 1 to \(FetchLimits.extractedFields) names with CSS selectors, "
          + "such as {\"title\":\"h1::text\"}"
      )
    }
    var fields: [Field] = []
    for (key, member) in try argument.members() {
      let isList = key.hasSuffix("[]")
      let name = isList ? String(key.dropLast(2)) : key
      guard !name.isEmpty, !name.utf8.contains(where: ".[]".utf8.contains) else {
        throw member.refused("needs a name without dots or brackets, such as title, or tags[] for a list")
      }
      guard !Self.reservedNames.contains(name), !fields.contains(where: { $0.name == name }) else {
        throw member.refused(Self.collision(name))
      }
      let text = try member.string()
      do {
        fields.append(Field(name: name, isList: isList, selector: try Selector(text), pointer: member.pointer))
      } catch {
        throw member.refused("is not a valid CSS selector: \(error.message)")
      }
    }
    (self.fields, needsWholePage) = (fields, fields.contains { $0.isList || $0.selector.looksAhead })
  }

  var names: [String] { fields.map(\.name) }

  /// Throws if a field has the name of a member that another argument adds to the value.
  func check(against names: [String]) throws(ArgumentError) {
    guard let field = fields.first(where: { names.contains($0.name) }) else { return }
    throw Argument(.null, at: field.pointer).refused(Self.collision(field.name))
  }

  private static func collision(_ name: String) -> String {
    "collides with another field of the value; use a name such as page_\(name)"
  }

  /// Whether each field has its match in the tree of a page's start.
  package func areDecided(by start: HTMLDocument, work: inout Int) -> Bool {
    fields.allSatisfy { $0.selector.values(in: start, limit: 1, work: &work)?.isEmpty == false }
  }

  /// An object with the fields.
  package func select(from document: HTMLDocument, pageBytes: Int, work: Int) -> Result<JSONValue, TooLarge> {
    var work = work
    var matches: [[String]] = []
    var bytesLeft = FetchLimits.extractedBytes(pageBytes: pageBytes)
    for field in fields {
      let limit = field.isList ? FetchLimits.extractedValues + 1 : 1
      guard let values = field.selector.values(in: document, limit: limit, work: &work) else {
        return .failure(field.tooLarge("takes too many steps on this page"))
      }
      guard values.count <= FetchLimits.extractedValues else {
        return .failure(field.tooLarge("has more than \(FetchLimits.extractedValues) matches"))
      }
      bytesLeft -= values.reduce(0) { $0 + $1.utf8.count }
      guard bytesLeft >= 0 else { return .failure(field.tooLarge("selects several times the page's size")) }
      matches.append(values)
    }
    return .success(
      .object { object in
        for (field, values) in zip(fields, matches) {
          if field.isList {
            object.member(field.name, values)
          } else if let value = values.first {
            object.member(field.name, value)
          } else {
            object.member(field.name, JSONValue.null)
          }
        }
      })
  }
}
