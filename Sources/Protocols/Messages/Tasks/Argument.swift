import Clockwork
package import JSON

/// An error for a task argument that the task type rejects.
package struct ArgumentError: Error, Equatable {
  /// The error message. It begins with `pointer`, unless that is empty.
  package let message: String
  /// The JSON Pointer (RFC 6901) to the invalid argument.
  package let pointer: String

  package init(_ message: String, pointer: String) {
    self.message = message
    self.pointer = pointer
  }
}

/// A task argument (a value in the `args` of a task's JSON) together with its JSON Pointer. Task types use it to parse
/// their arguments: its typed accessors throw an `ArgumentError` that names the argument and says what was expected,
/// such as "/url must be a string".
package struct Argument {
  package let value: JSONValue
  /// The JSON Pointer (RFC 6901) from the root of the arguments; empty for the root itself.
  package let pointer: String

  package init(_ value: JSONValue, at pointer: String = "") {
    self.value = value
    self.pointer = pointer
  }

  package func string() throws(ArgumentError) -> String {
    guard let text = value.string else { throw invalid("must be a string") }
    return text
  }

  package func bool() throws(ArgumentError) -> Bool {
    guard let flag = value.bool else { throw invalid("must be true or false") }
    return flag
  }

  package func integer(in range: ClosedRange<Int>) throws(ArgumentError) -> Int {
    guard let number = value.int, range.contains(number) else {
      throw invalid("must be an integer from \(range.lowerBound) to \(range.upperBound)")
    }
    return number
  }

  /// Parses a number of seconds, which may be fractional.
  package func seconds(upTo maximum: Duration, allowingZero: Bool = false) throws(ArgumentError) -> Duration {
    guard let seconds = value.double, seconds <= maximum.inSeconds, allowingZero ? seconds >= 0 : seconds > 0 else {
      let lowerBoundText = allowingZero ? "from 0" : "above 0 and"
      throw invalid("must be a number of seconds \(lowerBoundText) up to \(Int(maximum.inSeconds))")
    }
    return Duration(secondsClamped: seconds)
  }

  /// Returns the members of an object, in order. A duplicate name is rejected as ambiguous.
  ///
  /// - Parameter subject: The name for the root object in error messages.
  package func members(
    called subject: String = "the arguments"
  ) throws(ArgumentError) -> [(name: String, argument: Argument)] {
    guard let members = value.members else {
      throw ArgumentError("\(pointer.isEmpty ? subject : pointer) must be an object", pointer: pointer)
    }
    var found: [(name: String, argument: Argument)] = []
    found.reserveCapacity(members.count)
    var names: Set<String> = []
    for member in members {
      let name = member.key.string
      let isPlain = !name.utf8.contains { $0 == UInt8(ascii: "~") || $0 == UInt8(ascii: "/") }
      let token = isPlain ? "/" + name : JSONPointer(tokens: [name]).description
      let argument = Argument(member.value, at: pointer + token)
      // A linear search is faster than hashing unless there are many names.
      let isNew = members.count > 8 ? names.insert(name).inserted : !found.contains { $0.name == name }
      guard isNew else { throw argument.invalid("is given twice") }
      found.append((name, argument))
    }
    return found
  }

  package func elements() throws(ArgumentError) -> [Argument] {
    guard let elements = value.elements else { throw invalid("must be a list") }
    return elements.enumerated().map { Argument($1, at: "\(pointer)/\($0)") }
  }

  /// Returns an error whose message is this argument's pointer ("the arguments" for the root) followed by `reason`.
  package func invalid(_ reason: String) -> ArgumentError {
    ArgumentError("\(pointer.isEmpty ? "the arguments" : pointer) \(reason)", pointer: pointer)
  }

  /// Returns an error saying that this argument's name is not one of `names`, with a suggestion if one is similar.
  package func unknown(among names: [String]) -> ArgumentError {
    let name = (try? JSONPointer(pointer))?.tokens.last ?? ""
    let hint = NearestName.of(name, among: names).map { "; did you mean \($0)? Known" } ?? "; known"
    return invalid("is not a known field\(hint): \(names.joined(separator: ", "))")
  }
}

extension JSONWriter {
  /// Writes the member `name`, whose value is the JSON Schema of a task argument with `description` and `example`
  /// added.
  ///
  /// - Parameters:
  ///   - example: An example value, as JSON.
  ///   - schema: The schema, as a JSON object.
  package mutating func writeSchema(_ name: String, _ description: String, _ example: String, raw schema: String) {
    object(name) { argument in
      JSONValue(trusted: Array(schema.utf8)[...]).forEachMember { argument.member($0.string, $1) }
      argument.member("description", description)
      argument.array("examples") { $0.raw(example.utf8) }
    }
  }
}
