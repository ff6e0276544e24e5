import HTML
import JSON
import Messages

/// The error thrown when selectors exceed a limit on a page: the number of matches, the output size, or the work
/// budget, which is counted in steps.
package struct SelectionTooLarge: Error {
  package let message: String

  init(message: String) { self.message = message }

  init(_ pointer: String, _ problem: String) { message = "\(pointer) \(problem); use a more specific selector" }

  init(outOfStepsAt pointer: String) { self.init(pointer, "takes too many steps on this page") }
}

/// One member of the `extract` argument of an `http` task: a field name, and the selector that finds the field's value
/// on a page.
struct ExtractedField<Compiled: Sendable>: Sendable {
  let name: String
  /// Whether the field has all matches rather than the first. Its key then ends in `[]`.
  let isList: Bool
  let selector: Compiled
  /// The JSON Pointer of this member in the task's arguments, for error messages.
  let pointer: String

  static func all(in argument: Argument, compile: (Argument) throws(ArgumentError) -> Compiled) throws(ArgumentError)
    -> [Self]
  {
    guard let count = argument.value.members?.count, (1...FetchLimits.extractedFields).contains(count) else {
      throw argument.invalid(
        "must be an object of 1 to \(FetchLimits.extractedFields) names with CSS selectors, "
          + "such as {\"title\":\"h1::text\"}"
      )
    }
    var fields: [Self] = []
    for (key, member) in try argument.members() {
      let isList = key.hasSuffix("[]")
      let name = isList ? String(key.dropLast(2)) : key
      guard !name.isEmpty, !name.utf8.contains(where: ".[]".utf8.contains) else {
        throw member.invalid("needs a name without dots or brackets, such as title, or tags[] for a list")
      }
      let field = Self(name: name, isList: isList, selector: try compile(member), pointer: member.pointer)
      guard !fields.contains(where: { $0.name == name }) else { throw field.collision }
      fields.append(field)
    }
    return fields
  }

  var collision: ArgumentError {
    Argument(.null, at: pointer).invalid("collides with another field of the value; use a name such as page_\(name)")
  }

  /// How many values to look for. A list looks for one more than its maximum, to detect that there are too many.
  var limit: Int { isList ? FetchLimits.extractedValues + 1 : 1 }

  /// - Parameters:
  ///   - values: nil if the selector has run out of steps.
  ///   - areJSON: whether each value is JSON text.
  func write(_ values: [String]?, areJSON: Bool, into object: inout JSONWriter, bytesLeft: inout Int)
    throws(SelectionTooLarge)
  {
    guard let values else { throw SelectionTooLarge(outOfStepsAt: pointer) }
    guard values.count <= FetchLimits.extractedValues else {
      throw SelectionTooLarge(pointer, "has more than \(FetchLimits.extractedValues) matches")
    }
    bytesLeft -= values.reduce(0) { $0 + $1.utf8.count }
    guard bytesLeft >= 0 else { throw SelectionTooLarge(pointer, "selects several times the page's size") }
    func write(_ value: String, into writer: inout JSONWriter) {
      if areJSON { writer.raw(value.utf8) } else { writer.string(value) }
    }
    object.key(name)
    if isList {
      object.array { list in for value in values { write(value, into: &list) } }
    } else if let value = values.first {
      write(value, into: &object)
    } else {
      object.null()
    }
  }
}

extension Argument {
  func selector<Compiled>(_ compile: (String) throws(SelectorError) -> Compiled) throws(ArgumentError) -> Compiled {
    let text = try string()
    do { return try compile(text) } catch { throw invalid("is not a valid CSS selector: \(error.message)") }
  }
}
