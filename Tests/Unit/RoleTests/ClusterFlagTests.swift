import Flags
import Gossip
import HTTP
import Role
import Testing

@Suite("Cluster flags") struct ClusterFlagTests {
  private func scan(_ arguments: [String], environment: [String: String] = [:]) throws(UsageError) -> ScannedFlags {
    let flags =
      ClusterFlags.declarations(for: .node) + [Flag("json", .boolean, "for machines", env: .read)]
    return try FlagScanner(flags).scan(arguments) { environment[$0] }
  }

  private func options(_ arguments: [String], environment: [String: String] = [:]) throws -> ClusterOptions {
    try ClusterFlags.options(from: scan(arguments, environment: environment), role: .node)
  }

  private func complaint(_ body: () throws -> Void) -> String {
    do {
      try body()
      return "nothing was thrown"
    } catch { return "\(error)" }
  }

  @Test("a node and a coordinator have the documented defaults")
  func defaults() throws {
    let node = try options([])
    #expect(node.http == nil && node.gossip == nil && !node.isInsecure)
    #expect(MemberPort.allCases.map { "\($0.defaultAddress(for: .node))" } == ["127.0.0.1:55568", "127.0.0.1:7947"])
    #expect(
      node.membership.profile == .lan && node.drainTimeout == nil && node.membership.join.isEmpty
        && node.membership.name == nil)
    #expect(node.logLevel == .info && node.logFormat == .text)
    #expect(MemberPort.allCases.map { $0.defaultAddress(for: .coordinator).port } == [55555, 7946])
  }

  @Test("a seed's port defaults to a coordinator's")
  func seedPort() throws {
    let seeds = try options(["--join", "host-1,10.0.0.1,[::1]"]).membership.join
    #expect(seeds.map(\.description) == ["host-1:7946", "10.0.0.1:7946", "[::1]:7946"])
  }

  @Test("--flag=value, --flag value, comma-separated lists and repeated flags are parsed")
  func spellings() throws {
    let read = try options([
      "--name=n1", "--http", "[::1]:0", "--join", "a:1,b:2", "--join=[::1]:3", "--profile", "local",
      "--drain-timeout", "0.5", "--log-level=debug", "--log-format=json", "--advertise", "10.0.0.7",
    ])
    #expect(read.membership.name == "n1" && read.http == Authority(host: "::1", port: 0))
    #expect(read.membership.join.map(\.description) == ["a:1", "b:2", "[::1]:3"])
    #expect(read.membership.profile == .local && read.drainTimeout == .milliseconds(500))
    #expect(read.logLevel == .debug && read.logFormat == .json && read.membership.advertise == "10.0.0.7")
  }

  @Test("an advertised address may have a port")
  func advertised() throws {
    let mapped = try options(["--advertise", "[fd00::7]:30946", "--advertise-http", "edge:30568"]).membership
    #expect(mapped.advertise == "fd00::7" && mapped.advertisedPort == 30946)
    #expect(mapped.advertisedHTTP == Authority(host: "edge", port: 30568))
    for text in ["fd00::7", "[fd00::7]"] {
      let plain = try options(["--advertise", text]).membership
      #expect(plain.advertise == "fd00::7" && plain.advertisedPort == nil && plain.advertisedHTTP == nil)
    }
  }

  @Test("environment variables supply missing flags, and the command line takes precedence")
  func environment() throws {
    let variables = ["IGNAREO_JOIN": "a:1,b:2", "IGNAREO_DRAIN_TIMEOUT": "7", "IGNAREO_NAME": "from-environment"]
    let read = try options(["--name", "mine"], environment: variables)
    #expect(read.membership.join.count == 2 && read.drainTimeout == .seconds(7) && read.membership.name == "mine")
    #expect(
      complaint { _ = try options([], environment: ["IGNAREO_PROFILE": "moon"]) }
        == "IGNAREO_PROFILE: 'moon' is not one of lan, wan, local")
  }

  @Test(
    "a usage error is one line that gives the flag and the reason",
    arguments: [
      (["--nam", "x"], "flag --nam: unknown; did you mean --name?"),
      (["--drain", "3"], "flag --drain: unknown; did you mean --drain-timeout?"),
      (["-name", "x"], "flag -name: unknown; did you mean --name?"),
      (["--qqqqqqqqq"], "flag --qqqqqqqqq: unknown; --help lists them"),
      (["--name"], "flag --name: needs a value: --name NAME"),
      (["--name", "--json"], "flag --name: needs a value: --name NAME"),
      (["--name="], "flag --name: a name has 1 to 128 bytes"),
      (["--name", "a/b"], "flag --name: a name cannot contain a space, control character or '/'"),
      (["--json=1"], "flag --json: takes no value"),
      (["--http", "55568"], "flag --http: '55568' is not HOST:PORT, such as 127.0.0.1:7946, [::1]:7946 or 0.0.0.0:0"),
      (
        ["--gossip", "h:65536"],
        "flag --gossip: 'h:65536' is not HOST:PORT, such as 127.0.0.1:7946, [::1]:7946 or 0.0.0.0:0"
      ),
      (
        ["--join", "a:1,b:"],
        "flag --join: 'b:' is not HOST or HOST:PORT, such as host-1, 10.0.0.2:7947 or [fd00::1]"
      ),
      (
        ["--join", "a:0"],
        "flag --join: 'a:0' is not HOST or HOST:PORT, such as host-1, 10.0.0.2:7947 or [fd00::1]"
      ),
      (["--profile", "moon"], "flag --profile: 'moon' is not one of lan, wan, local"),
      (["--drain-timeout", "-1"], "flag --drain-timeout: '-1' is not a number of seconds, such as 30 or 0.5"),
      (["--grace", "1m"], "flag --grace: '1m' is not a number of seconds, such as 30 or 0.5"),
      (["--drain-timeout", "nan"], "flag --drain-timeout: 'nan' is not a number of seconds, such as 30 or 0.5"),
      (
        ["--advertise", "host:http"],
        "flag --advertise: 'host:http' is not a valid HOST or HOST:PORT"
      ),
      (
        ["--advertise", "0.0.0.0"],
        "flag --advertise: other members cannot connect to 0.0.0.0; use this machine's own address or name"
      ),
    ])
  func complaints(_ arguments: [String], _ expected: String) {
    #expect(complaint { _ = try options(arguments) } == expected)
    #expect(!expected.contains("\n"))
  }

  @Test("the help table has a line for each flag")
  func table() {
    let flags = ClusterFlags.declarations(for: .coordinator)
    let lines = AnyFlag.table(flags, width: .max).split(separator: "\n")
    #expect(lines.count == flags.count)
    #expect(lines.contains { $0.contains("--gossip HOST:PORT") && $0.contains("127.0.0.1:7946") })
  }
}
