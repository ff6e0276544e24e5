import Coordinator
import Flags
import Glibc
import Ignareo
import JSON
import Loop
import Net

/// `ignareo local`, which runs a private coordinator and node in one process on behalf of a parent program.
extension Command {
  static let local = Command(
    "local", "", "starts a private cluster for the calling program, as Python's Cluster.local() does",
    details: """
      Prints one line of JSON with the coordinator's URL and the only token that it accepts.
      The node runs the Python code that is sent with that token.
      Batches are kept in a temporary directory. The cluster stops when standard input closes.
      """,
    flags: NodeConfiguration.tuningDeclarations + PythonSettings.tuningDeclarations
  ) { flags in
    try flags.expectOperands(atMost: 0)
    var configuration = try NodeConfiguration(tuning: flags)
    configuration.python = try PythonSettings(flags, isLocal: true)
    let token = AccessToken.generate()
    let tokens = try TokenList(TokenList.line(token, name: "local", role: .operate))
    let journal = try ScratchDirectory.create()
    defer { Directory.removeTree(journal) }
    return try runOnLoop { [configuration] loop in
      // Log only errors, because the client already shows the tasks' output and raises their errors.
      let cluster = try await EmbeddedCluster(
        configuration, journal: journal, access: .loopback(tokens), logLevel: .error)
      // The node reports to the coordinator often, because its capacity rises sharply once an asynchronous worker
      // program starts on it.
      cluster.connect(reportingEvery: .milliseconds(200))
      let ready = JSONValue.object {
        $0.member("event", "ready")
        $0.member("coordinator", "http://\(cluster.address)")
        $0.member("token", token.text)
      }
      Terminal.write(ready.bytes + [0x0a])
      // Wait until the parent program closes standard input.
      try await BlockingCall.run("parent", on: loop) { while getchar() != EOF {} }
      await cluster.close()
      return .success
    }
  }
}
