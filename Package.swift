// swift-tools-version: 6.2
import PackageDescription

// Dependencies point one way: pure machines <- loop <- net <- gossip <- role <- node, coordinator <- program.
// Tests/Style/TidyTests reads this file and checks every import against it.

/// Set by `Tests/run`. `whole` has one compiler process per module, which takes a third less time in a clean build.
/// `incremental` compiles only the files that an edit affects.
let testBuild = Context.environment["IGNAREO_TEST_BUILD"]

let common: [SwiftSetting] =
  [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
  ]
  // `.ci/run` knows its compiler; a user's newer one may warn of what nobody could know here.
  + (Context.environment["IGNAREO_STRICT"] == nil ? [] : [.treatAllWarnings(as: .error)])
  + (testBuild == "whole" ? [.unsafeFlags(["-wmo", "-num-threads", "2", "-no-emit-module-separately-wmo"])] : [])
  // Verifying LLVM's IR looks for bugs in the compiler.
  + (testBuild == nil ? [] : [.unsafeFlags(["-Xfrontend", "-disable-llvm-verify"])])

/// Without the optimizer, this pass of Swift 6.3 makes code read freed memory after a `_read` accessor or an indirect
/// enum's payload (swiftlang/swift#89836 and #91283, fixed in 6.4). `Cluster/demo` turns it off too.
let settings =
  common + [.unsafeFlags(["-Xfrontend", "-disable-large-loadable-types-reg2mem"], .when(configuration: .debug))]

/// The directories of `Sources`, lowest layer first. A target imports only from its own layer and lower ones.
let layers: KeyValuePairs = [
  "System": ["CCurl", "CLinux", "COpenSSL", "TimerProcess"],
  "Primitives": ["Checksum", "Clockwork", "Digests"],
  "Formats": ["HTML", "JSON", "JSONScan", "Pattern", "Substitution", "XML"],
  "Protocols": ["DNS", "HTTP", "Messages", "Postgres", "Swim"],
  "Machines": ["Batch", "Crawl", "Cron", "Fetch", "Flow", "Gate", "Pagination", "Simulation", "Tables"],
  "IO": ["Charsets", "Flags", "Loop", "Net", "OpenAPIFiles", "TLS"],
  "Members": ["Coordinator", "Gossip", "Ignareo", "IgnareoClient", "Pages", "Role"],
  "Program": ["Job", "Main"],
]

func path(of target: String) -> String {
  guard let layer = layers.first(where: { $0.value.contains(target) }) else { fatalError("add \(target) to `layers`") }
  return "Sources/\(layer.key)/\(target)"
}

/// What `Tests/run` optimizes, with all assertions: the parsers of large inputs, the state machines that tests
/// simulate, and the tests' own inner loops. For any other target, the optimizer takes longer than it saves.
let hot: Set = [
  "Clockwork", "JSON", "Digests", "Pattern", "HTML", "XML", "HTTP", "Crawl", "Swim", "Gate", "Batch", "Simulation",
  "Optimized",
]

func swiftSettings(of target: String) -> [SwiftSetting] {
  testBuild != nil && hot.contains(target) ? common + [.unsafeFlags(["-O", "-assert-config", "Debug"])] : settings
}

/// Pure: no I/O, no clock, no randomness of its own, no Foundation.
func machine(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
  .target(name: name, dependencies: dependencies, path: path(of: name), swiftSettings: swiftSettings(of: name))
}

func target(_ name: String, _ dependencies: [Target.Dependency] = [], exclude: [String] = []) -> Target {
  .target(name: name, dependencies: dependencies, path: path(of: name), exclude: exclude, swiftSettings: settings)
}

/// A program that sees of the package what a user's program sees, outside Sources.
func program(_ name: String, _ path: String, _ dependencies: [Target.Dependency]) -> Target {
  .executableTarget(
    name: name, dependencies: dependencies, path: path, packageAccess: false, swiftSettings: settings)
}

/// Lets tests tell `Tests/run` from `swift test`.
let testDefines: [SwiftSetting] = testBuild == nil ? [] : [.define("TESTS_RUN")]

func tests(of name: String, _ dependencies: [Target.Dependency], kind: String = "Unit", resources: [Resource] = [])
  -> Target
{
  .testTarget(
    name: "\(name)Tests", dependencies: dependencies, path: "Tests/\(kind)/\(name)Tests", resources: resources,
    swiftSettings: settings + testDefines)
}

/// What test targets share.
func sharedByTests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
  .target(
    name: name, dependencies: dependencies, path: "Tests/Support/\(name)",
    swiftSettings: swiftSettings(of: name) + testDefines)
}

let package = Package(
  name: "Ignareo",
  products: [
    .library(name: "Ignareo", targets: ["Ignareo"]),
    .executable(name: "ignareo", targets: ["Main"]),
  ],
  targets: [
    .systemLibrary(name: "CLinux", path: path(of: "CLinux")),
    .systemLibrary(
      name: "CCurl", path: path(of: "CCurl"), pkgConfig: "libcurl", providers: [.apt(["libcurl4-openssl-dev"])]),
    .systemLibrary(
      name: "COpenSSL", path: path(of: "COpenSSL"), pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
    target("TimerProcess"),

    machine("Clockwork"),
    target("JSONScan"),
    machine("JSON", ["JSONScan"]),
    machine("Digests", ["COpenSSL"]),
    machine("Pattern"),
    machine("HTML", ["JSON", "XML"]),
    machine("XML"),
    machine("Substitution", ["JSON", "HTML", "Digests"]),
    machine("Flow", ["Clockwork", "JSON", "HTML", "Pattern", "Substitution", "HTTP"]),
    machine("HTTP", ["Clockwork", "Checksum", "Digests"]),
    machine("DNS", ["Clockwork"]),
    machine("Postgres", ["Clockwork", "HTTP", "Digests", "COpenSSL"]),
    machine("Swim", ["Clockwork", "Checksum"]),
    machine("Messages", ["Clockwork", "JSON", "HTTP", "Digests"]),
    machine("Pagination", ["Digests", "JSON", "HTTP", "Messages"]),
    machine("Gate", ["Clockwork", "HTTP", "Messages"]),
    machine("Crawl", ["Clockwork", "JSON", "HTML", "XML", "Pattern", "HTTP", "Messages"]),
    machine(
      "Fetch",
      [
        "Clockwork", "Checksum", "Digests", "JSON", "HTML", "Pattern", "HTTP", "Messages", "Crawl",
        "Flow", "Pagination",
      ]),
    machine("Cron", ["Clockwork"]),
    target("Checksum"),
    machine("Batch", ["Clockwork", "JSON", "Substitution", "Fetch", "Flow", "Messages", "Checksum"]),
    machine(
      "Tables", ["Clockwork", "JSON", "Substitution", "Fetch", "Flow", "HTTP", "Checksum", "Messages", "Batch", "XML"]),

    // C, which can take files into the program as they are: the dashboard's.
    target("Pages", [], exclude: ["Files"]),
    // C: embeds the JSON files that `/openapi.json` is merged from.
    target("OpenAPIFiles", [], exclude: ["common", "coordinator", "node"]),
    target("TLS", ["COpenSSL"]),
    target("Loop", ["Clockwork", "DNS", "TLS", "CLinux", "TimerProcess"]),
    target("Charsets", ["Loop"]),
    target(
      "Net",
      [
        "Clockwork", "Digests", "TLS", "Loop", "HTTP", "JSON", "Messages", "Postgres", "OpenAPIFiles", "CCurl",
        "CLinux",
        "COpenSSL",
      ]),
    target("Flags", ["Clockwork", "JSON", "HTTP", "Loop"]),
    target("Gossip", ["Clockwork", "Digests", "Swim", "JSON", "HTTP", "Messages", "Loop", "Net", "Flags", "COpenSSL"]),
    target("Role", ["Clockwork", "JSON", "HTTP", "TLS", "Loop", "Net", "Flags", "Gossip"]),
    // The prefix keeps the name from colliding with a target of a user's package.
    target("IgnareoClient", ["Clockwork", "JSON", "HTTP", "Loop", "Net"]),
    target(
      "Ignareo",
      [
        "Clockwork", "Digests", "JSON", "Flow", "HTTP", "Messages", "Gate", "Loop", "Charsets", "Net", "Flags",
        "Gossip", "Role",
        "HTML", "XML", "Crawl", "Fetch", "Pagination", "Pattern", "IgnareoClient", "CLinux",
      ]),
    target(
      "Coordinator",
      [
        "Clockwork", "Digests", "JSON", "HTTP", "Messages", "Batch", "Gate", "Loop", "Net", "Flags", "Gossip", "Role",
        "Pages", "Postgres", "Tables", "Cron",
      ]),
    machine("Simulation", ["Clockwork", "JSON", "HTTP", "Swim", "Messages", "Gate", "Batch"]),
    target(
      "Job",
      [
        "Clockwork", "JSON", "HTTP", "Messages", "Fetch", "Flow", "Pagination", "Batch", "Tables", "Loop", "Charsets",
        "Net", "Crawl",
      ]),
    .executableTarget(
      name: "Main",
      dependencies: [
        "Clockwork", "JSON", "HTTP", "Messages", "Loop", "Charsets", "Net", "Flags", "Gossip", "Role", "Ignareo",
        "Batch", "Coordinator", "Simulation", "Tables", "Crawl", "Fetch", "Flow", "Pagination", "Job", "Digests",
        "Pattern", "IgnareoClient", "Cron",
      ],
      path: path(of: "Main"), swiftSettings: settings, plugins: ["Commit"]),
    .plugin(name: "Commit", capability: .buildTool, path: "Cluster/packaging/commit"),

    program("Benchmark", "Benchmarks/Program", ["Ignareo"]),
    program("LengthsExample", "Cluster/examples/lengths", ["Ignareo"]),
    program("MonitorExample", "Cluster/examples/monitor", ["Ignareo"]),

    sharedByTests("Contract", ["HTTP", "JSON"]),
    sharedByTests("Certificates", ["COpenSSL"]),
    sharedByTests("FakeCoordinators", ["IgnareoClient", "Clockwork", "HTTP", "Loop", "Net"]),
    // Its `@testable import` would fail a release build, which has it only if a target of `swift test` depends on it.
    sharedByTests("Journals", ["Coordinator", "Batch", "Clockwork", "Loop", "Optimized"]),
    sharedByTests("Optimized", ["Clockwork"]),
    sharedByTests("Seeds", []),

    tests(of: "Clockwork", ["Clockwork"]),
    tests(of: "JSONScan", ["JSON", "Clockwork"]),
    tests(of: "JSON", ["JSON"]),
    tests(of: "Digests", ["Digests", "Clockwork"]),
    tests(of: "Pages", ["Pages"]),
    tests(of: "OpenAPIFiles", ["OpenAPIFiles"]),
    tests(of: "Pattern", ["Pattern", "Clockwork", "JSON"], resources: [.copy("Vectors")]),
    tests(of: "HTML", ["HTML", "XML", "Clockwork", "Optimized"]),
    tests(of: "XML", ["XML"]),
    tests(of: "Substitution", ["Substitution"]),
    tests(of: "Flow", ["Flow", "Clockwork", "JSON", "Batch"]),
    tests(of: "HTTP", ["HTTP", "Clockwork"]),
    tests(of: "DNS", ["DNS", "Clockwork"]),
    tests(of: "Postgres", ["Postgres"]),
    tests(of: "Swim", ["Swim", "Clockwork"], resources: [.copy("Vectors")]),
    tests(of: "Messages", ["Messages", "Digests", "Clockwork", "JSON", "HTTP"]),
    tests(of: "Pagination", ["Pagination", "JSON", "HTTP", "Messages"]),
    tests(of: "Gate", ["Gate", "Clockwork", "HTTP", "Messages", "Optimized", "Seeds"]),
    tests(of: "Crawl", ["Crawl", "HTML", "HTTP", "JSON", "Messages", "Pattern"]),
    tests(of: "Fetch", ["Fetch", "Clockwork", "HTTP", "JSON", "Messages"]),
    tests(of: "Cron", ["Cron", "Clockwork"]),
    tests(of: "Checksum", ["Checksum"]),
    tests(of: "TimerProcess", ["Loop"]),
    tests(of: "Batch", ["Batch", "Fetch", "Messages", "Clockwork", "JSON", "Seeds"]),
    tests(of: "Tables", ["Tables", "JSON", "Messages"]),
    tests(of: "TLS", ["TLS", "Certificates", "COpenSSL"]),
    tests(of: "Loop", ["Loop", "DNS", "Clockwork", "Optimized"]),
    tests(of: "Flags", ["Flags", "Loop", "HTTP"]),
    tests(of: "Charsets", ["Charsets", "Clockwork"]),
    tests(of: "Net", ["Net", "TLS", "Certificates", "Loop", "HTTP", "Clockwork", "Messages", "Optimized"]),
    tests(
      of: "Gossip", ["Gossip", "Digests", "Messages", "Swim", "Flags", "Net", "Loop", "JSON", "HTTP", "Clockwork"],
      resources: [.copy("Vectors")]),
    tests(of: "Role", ["Role", "Flags", "Gossip", "Swim", "Loop", "JSON", "HTTP", "Clockwork"]),
    tests(of: "IgnareoClient", ["IgnareoClient", "FakeCoordinators", "Clockwork", "JSON", "HTTP", "Loop", "Net"]),
    tests(
      of: "Ignareo",
      [
        "Ignareo", "Digests", "Contract", "Fetch", "Messages", "Flags", "Gossip", "Role", "Net", "Loop", "JSON", "HTTP",
        "Clockwork", "IgnareoClient", "FakeCoordinators",
      ]),
    tests(
      of: "Coordinator",
      [
        "Coordinator", "Digests", "Contract", "Messages", "Batch", "Flags", "Gossip", "Swim", "Net", "Loop", "JSON",
        "HTTP",
        "Clockwork", "Postgres", "Journals", "Optimized", "Tables", "Cron",
      ]),
    tests(of: "Job", ["Job", "Batch", "Clockwork", "Fetch", "JSON", "Loop", "Tables"]),
    tests(of: "Simulation", ["Simulation", "Swim", "Seeds"]),
    tests(
      of: "Main",
      [
        "Main", "Ignareo", "Digests", "Flags", "Gossip", "JSON", "Loop", "Net", "HTTP", "Clockwork", "Simulation",
        "Batch", "Fetch", "Job", "Messages", "IgnareoClient", "FakeCoordinators", "Coordinator", "Tables",
      ]),
    tests(of: "Tidy", [], kind: "Style"),
    tests(of: "Cluster", ["Clockwork", "JSON", "HTTP", "Loop", "Net"], kind: "EndToEnd"),
    tests(
      of: "Interop", ["Gossip", "Swim", "Loop", "Net", "JSON", "HTTP", "Messages", "Clockwork", "Certificates"],
      kind: "EndToEnd"),
    tests(
      of: "Database", ["Coordinator", "Postgres", "Batch", "Clockwork", "Loop", "Net", "Certificates", "Journals"],
      kind: "EndToEnd"),
  ],
  swiftLanguageModes: [.v6]
)

// `swift test` starts all tests at once in one process, so it leaves out these two lists. `Tests/run` reads them.

/// These wait for real timers, sockets and processes, or change the whole process, as its signals and limits.
let timedTests = [
  "ClusterTests", "CoordinatorTests", "GossipTests", "IgnareoClientTests", "IgnareoTests", "LoopTests", "NetTests",
  "RoleTests",
]
/// These need other software: nginx, PostgreSQL, Go or a Python library.
let serverTests = ["DatabaseTests", "InteropTests"]

// SwiftPM links all test targets into one program, and so builds every target for any test. The package therefore
// shrinks to the wanted targets and their dependencies. `Tests/run` lists them in this variable.
var pending =
  Context.environment["IGNAREO_TARGETS"]?.split(separator: " ").map(String.init)
  ?? package.targets.filter { $0.type == .executable || $0.isTest }.map(\.name)
  .filter { !timedTests.contains($0) && !serverTests.contains($0) }
var needed: Set<String> = []
while let name = pending.popLast() {
  guard needed.insert(name).inserted, let target = package.targets.first(where: { $0.name == name }) else { continue }
  for case .byNameItem(let dependency, _) in target.dependencies { pending.append(dependency) }
  for case .plugin(let plugin, _) in target.plugins ?? [] { pending.append(plugin) }
}
package.targets.removeAll { !needed.contains($0.name) }
package.products.removeAll { !needed.contains($0.name == "ignareo" ? "Main" : $0.name) }
