import JSON
import Messages

/// The arguments that an `http` task has. Null means "not given", except for `json`, where null is a valid body. For
/// `markdown`, false also means "not given".
struct GivenArguments {
  let json: JSONValue
  /// The given arguments, in the order in which they are written.
  private(set) var all: [(name: FetchArgument, argument: Argument)] = []
  /// A bit for each argument in the text, even if it is null.
  private var written: UInt64 = 0

  init(_ json: JSONValue) throws(ArgumentError) {
    self.json = json
    guard json.kind == .object else { throw Argument(json).invalid("must be an object") }
    try json.forEachMember { key, value throws(ArgumentError) in
      guard let name = FetchArgument(key) else {
        throw Argument(value, at: JSONPointer(tokens: [key.string]).description).unknown(among: FetchArgument.names)
      }
      let argument = Argument(value, at: name.pointer)
      guard !isWritten(name) else { throw argument.invalid("is given twice") }
      written |= 1 << name.rawValue
      if name == .markdown, value.bool == false { return }
      if !value.isNull || name == .json { all.append((name, argument)) }
    }
  }

  private func isWritten(_ name: FetchArgument) -> Bool { written & 1 << name.rawValue != 0 }

  func first(with trait: FetchArgument.Traits) -> Argument? {
    all.first { $0.name.traits.contains(trait) && !$0.argument.value.isNull }?.argument
  }

  subscript(name: FetchArgument) -> Argument? {
    guard isWritten(name) else { return nil }
    for index in all.indices where all[index].name == name { return all[index].argument }
    return nil
  }
}
