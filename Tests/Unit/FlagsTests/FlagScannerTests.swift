import Flags
import HTTP
import Loop
import Testing

@Suite("Flags") struct FlagScannerTests {
  private static let flags: [AnyFlag] = [
    Flag("name", .value("NAME"), "a name", env: .read), Flag("tag", .repeated("K=V"), "a tag", env: .read),
    Flag("capacity", .value("N"), "a number", env: .read), Flag("join", .list("HOST:PORT"), "members", env: .read),
  ]

  private func scan(_ arguments: [String], environment: [String: String] = [:]) throws(UsageError) -> ScannedFlags {
    try FlagScanner(Self.flags).scan(arguments) { environment[$0] }
  }

  private func complaint(_ body: () throws -> Void) -> String {
    do {
      try body()
      return "nothing was thrown"
    } catch { return "\(error)" }
  }

  @Test("integers, key-value pairs and operands are parsed, and an invalid value gives a usage error")
  func values() throws {
    let flags = try scan(["batch.json", "--tag", "zone=a", "--capacity=5", "-", "--tag=zone=b=c", "--", "--name"])
    #expect(flags.operands == ["batch.json", "-", "--name"])
    #expect(try flags["capacity", .integer(in: 1...10)] == 5)
    #expect(complaint { _ = try flags["capacity", .integer(in: 6...10)] }.contains("from 6 to 10"))
    let pairs = try flags["tag", .pairs]
    #expect(pairs.count == 1 && pairs[0] == (key: "zone", value: "b=c"))
    #expect(complaint { _ = try scan(["--tag", "zone"])["tag", .pairs] }.hasPrefix("flag --tag: 'zone' is not"))
  }

  @Test("the command line overrides the environment, and an error in a variable names that variable")
  func environment() throws {
    let variables = ["IGNAREO_NAME": "theirs", "IGNAREO_CAPACITY": "many"]
    let flags = try scan(["--name", "mine"], environment: variables)
    #expect(flags.text("name") == "mine")
    #expect(complaint { _ = try flags["capacity", .integer(in: 1...9)] }.hasPrefix("IGNAREO_CAPACITY: 'many' is not"))
  }

  @Test("a flag is read by its declaration, so another one of its name is absent")
  func declarations() throws {
    let pages = Flag("max", .integer(in: 1...9), "pages", env: .read)
    let hosts = Flag("max", .list("HOST"), "hosts", env: .read)
    let flags = try FlagScanner([pages.described(as: "other words")]).scan(["--max", "3"]) { _ in nil }
    #expect(try flags[pages] == 3 && flags.isOnCommandLine(pages))
    #expect(try flags[hosts] == [] && !flags.has(hosts))
  }

  @Test("a conflict on the command line tolerates a variable, and a variable is parsed only when it is read")
  func origins() throws {
    let size = Flag("size", .size, "a size", env: .read)
    let data = Flag("data", .value("DIR"), "a directory", env: .ignored)
    let flags = try FlagScanner([size, data]).scan([]) { _ in "junk" }
    #expect(!flags.has(data))
    try flags.refuse(onCommandLine: [size], "conflicts")
    #expect(complaint { try flags.refuse([data, size], "conflicts") } == "IGNAREO_SIZE: conflicts")
    #expect(complaint { _ = try flags[size] }.hasPrefix("IGNAREO_SIZE: 'junk' is not a size"))
  }

  @Test(
    "an unknown flag suggests the one that it transposes, misspells or begins",
    arguments: [("--jion", "join"), ("--nmae", "name"), ("--capasity", "capacity"), ("--cap", "capacity")])
  func suggestions(typed: String, name: String) {
    #expect(complaint { _ = try scan([typed]) } == "flag \(typed): unknown; did you mean --\(name)?")
  }

  @Test("a bind error names the address and suggests a flag value that fixes it")
  func startErrors() {
    let taken = StartError(
      flag: "--http", authority: Authority(host: "127.0.0.1", port: 80), because: LoopError(.addressInUse, "bind"))
    #expect(taken.exitStatus == 1 && taken.text.contains("127.0.0.1:80") && taken.text.contains("--http 127.0.0.1:0"))
  }
}
