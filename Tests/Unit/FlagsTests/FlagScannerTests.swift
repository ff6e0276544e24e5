import Flags
import HTTP
import Loop
import Testing

@Suite("Flags") struct FlagScannerTests {
  private static let flags = [
    Flag("name", .value("NAME"), "a name"), Flag("tag", .repeated("K=V"), "a tag"),
    Flag("capacity", .value("N"), "a number"), Flag("join", .list("HOST:PORT"), "members"),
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
    #expect(try flags.integer("capacity", in: 1...10) == 5)
    #expect(complaint { _ = try flags.integer("capacity", in: 6...10) }.contains("from 6 to 10"))
    let pairs = try flags.pairs("tag")
    #expect(pairs.count == 1 && pairs[0] == (key: "zone", value: "b=c"))
    #expect(complaint { _ = try scan(["--tag", "zone"]).pairs("tag") }.hasPrefix("flag --tag: 'zone' is not"))
  }

  @Test("the command line overrides the environment, and an error in a variable names that variable")
  func environment() throws {
    let variables = ["IGNAREO_NAME": "theirs", "IGNAREO_CAPACITY": "many"]
    let flags = try scan(["--name", "mine"], environment: variables)
    #expect(flags.text("name") == "mine")
    #expect(complaint { _ = try flags.integer("capacity", in: 1...9) }.hasPrefix("IGNAREO_CAPACITY: 'many' is not"))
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
