package import Clockwork
package import JSON
import Messages

/// The `cache` argument of `http`, which enables the response cache. The cache is a directory in a store (a file
/// location that nodes declare with `--store`).
package final class CacheArgument: Sendable {
  package static let name = "cache"
  static let schema =
    #"{"type":["object","null"],"properties":{"store":{"type":"string"},"path":{"type":["string","null"]},"#
    + #""since":{"type":["string","null"],"format":"date-time"},"offline":{"type":["boolean","null"]},"#
    + #""account":\#(SaveArgument.Job.schema)},"required":["store"],"additionalProperties":false}"#
  static let prose = (
    description: "keeps responses to GET in a directory store, revalidates them, and sets change in the value",
    example: #"{"store":"shared","path":"cache/","since":"2027-01-31T12:00:00Z"}"#
  )
  private static let names = ["store", "path", "since", "offline", "account"]

  package let store: String
  /// The names of the directories that lead from the store to the cache.
  package let directories: [String]
  /// When the job (a resumable command) began. Changes are reported only against a response that an earlier job has
  /// stored.
  package let since: Timestamp?
  package let isOffline: Bool
  /// If set, the cache key identifies credentials by this job id, so that rotating them keeps the cached responses. If
  /// nil, the key includes the credentials' values.
  package let account: SaveArgument.Job?

  init(_ argument: Argument) throws(ArgumentError) {
    var members: [String: Argument] = [:]
    for (name, member) in try argument.members() {
      guard Self.names.contains(name) else { throw member.unknown(among: Self.names) }
      if !member.value.isNull { members[name] = member }
    }
    guard let store = members["store"] else {
      throw argument.invalid("needs store: a directory that the nodes share, and declare with --store")
    }
    self.store = try store.string()
    directories = try members["path"].map(Self.directories) ?? []
    since = try members["since"].map(Self.time)
    isOffline = try members["offline"]?.bool() ?? false
    account = try members["account"].map(SaveArgument.Job.init)
  }

  /// The argument for a job that began at this time, which is in RFC 3339.
  package static func setting(since time: String, in argument: JSONValue) -> JSONValue {
    argument.setting("since", to: .string(time))
  }

  private static func directories(_ argument: Argument) throws(ArgumentError) -> [String] {
    let path = try argument.string()
    // Validate the path as that of a dummy file, and keep only its directories.
    do { return path.isEmpty ? [] : try SavePath(path + "/file", url: "", owner: "").directories } catch {
      throw argument.invalid(error.reason)
    }
  }

  private static func time(_ argument: Argument) throws(ArgumentError) -> Timestamp {
    guard let time = Timestamp(rfc3339: try argument.string()) else {
      throw argument.invalid("must be an RFC 3339 time, such as 2027-01-31T12:00:00Z")
    }
    return time
  }
}
