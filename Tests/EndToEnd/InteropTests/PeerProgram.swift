import Foundation

/// Builds and locates the Go program in `Tests/EndToEnd/Interop/memberlist-peer`, which runs a node of HashiCorp's
/// memberlist library. It is built against Debian's package of that library.
enum PeerProgram {
  /// The reason shown when tests are skipped because the program cannot be built.
  static let missing = "Go or golang-github-hashicorp-memberlist-dev is missing: Tests/run --all installs both"

  private static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent().deletingLastPathComponent()
  private static let buildDirectory = root.appending(path: ".build/interop")
  /// The path of a prebuilt program, for running the tests against another memberlist version.
  private static let prebuiltPath = ProcessInfo.processInfo.environment["IGNAREO_MEMBERLIST_PEER"]
  static let binary = prebuiltPath.map { URL(filePath: $0) } ?? buildDirectory.appending(path: "memberlist-peer")

  /// Builds the program, which takes about 20 seconds the first time. Returns false if Go or the memberlist library is
  /// not installed.
  static func build() async throws -> Bool {
    if prebuiltPath != nil { return true }
    let library = "/usr/share/gocode/src/github.com/hashicorp/memberlist"
    guard let go = find("go"), FileManager.default.fileExists(atPath: library) else { return false }
    try FileManager.default.createDirectory(at: buildDirectory, withIntermediateDirectories: true)
    let process = Process()
    process.executableURL = go
    process.arguments = ["build", "-o", binary.path(percentEncoded: false), "peer.go"]
    process.currentDirectoryURL = root.appending(path: "Tests/EndToEnd/Interop/memberlist-peer")
    // `Tests/run --all` prefills the Go build cache with the same settings.
    let settings = [
      "GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOFLAGS": "",
      "GOCACHE": buildDirectory.appending(path: "go-cache").path(percentEncoded: false),
    ]
    process.environment = ProcessInfo.processInfo.environment.merging(settings) { $1 }
    let status = try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Int32, any Error>) in
      process.terminationHandler = { continuation.resume(returning: $0.terminationStatus) }
      do { try process.run() } catch { continuation.resume(throwing: error) }
    }
    guard status == 0 else { throw PeerError(text: "go build of the memberlist peer exited with \(status)") }
    return true
  }

  /// Whether the program supports gossip labels. They require memberlist 0.3, and Debian's version is older.
  static func supportsLabels() async throws -> Bool {
    guard try await build() else { return false }
    let failure = try await Scene.outcome { scene in
      let peer = try Peer("p", join: nil, key: nil, at: nil, extraArguments: ["-label", "blue"])
      scene.add("p", { peer.transcript }) { peer.kill9() }
      try await eventually("it says neither that it is ready nor why not") { !peer.events.isEmpty }
      guard peer.events.allSatisfy({ $0.kind != "fatal" }) else { throw UnmetExpectation("it knows no labels") }
    }
    return failure == nil
  }

  private static func find(_ name: String) -> URL? {
    let path = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin"
    return path.split(separator: ":").map { URL(filePath: "\($0)/\(name)") }
      .first { FileManager.default.isExecutableFile(atPath: $0.path(percentEncoded: false)) }
  }
}

struct PeerError: Error, CustomStringConvertible {
  let text: String
  var description: String { text }
}
