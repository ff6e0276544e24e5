internal import JSON

/// The `http` argument `save`.
struct SaveArgument: Sendable {
  let store: String
  /// Not validated yet: see `SavePath`.
  let path: String
  var layout = SavePath.Layout.flat

  init(_ argument: Argument) throws(TaskFailure) {
    var store: String?
    var path = ""
    for (name, member) in try argument.members() {
      switch name {
      case "store": store = try member.string()
      case "path": path = member.value.isNull ? "" : try member.string()
      default: throw member.unknown(among: ["store", "path"])
      }
    }
    guard let store else { throw argument.refused("needs store: a name that a node declares with --store") }
    (self.store, self.path) = (store, path)
  }
}
