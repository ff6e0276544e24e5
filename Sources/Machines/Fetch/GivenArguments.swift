import JSON
import Messages

/// The arguments that an `http` task has. Null means "not given", except for `json`, whose value it may be.
struct GivenArguments {
  let json: JSONValue
  /// In the order of the text.
  private(set) var all: [(name: FetchArgument, argument: Argument)] = []

  init(_ json: JSONValue) throws(ArgumentError) {
    self.json = json
    let members = try Argument(json).members()
    all.reserveCapacity(members.count)
    for (text, argument) in members {
      guard let name = FetchArgument(text) else { throw argument.unknown(among: FetchArgument.names) }
      if !argument.value.isNull || name == .json { all.append((name, argument)) }
    }
  }

  subscript(name: FetchArgument) -> Argument? {
    for index in all.indices where all[index].name == name { return all[index].argument }
    return nil
  }
}
