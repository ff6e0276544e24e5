import Flags
import Gossip
import Loop
import Testing

@testable import Role

@Suite("Listening beyond loopback") struct ExposureTests {
  private static let tls = "--tls-cert c --tls-key k"

  /// Returns the refusal of a coordinator with these flags, or an empty string if it may start.
  private func refusal(_ flags: String, http: String = "127.0.0.1", gossip: String = "127.0.0.1") throws -> String {
    let scanned = try FlagScanner(ClusterFlags.declarations(for: .coordinator))
      .scan(flags.split(separator: " ").map(String.init)) { _ in nil }
    let options = try ClusterFlags.options(from: scanned, role: .coordinator)
    let addresses = MemberAddresses(
      http: try #require(SocketAddress(ip: http, port: 1)), gossip: try #require(SocketAddress(ip: gossip, port: 2)))
    do throws(UsageError) { try Exposure.check(addresses, of: options, role: .coordinator) } catch { return error.text }
    return ""
  }

  @Test("loopback needs no credentials", arguments: ["127.0.0.1", "127.0.1.1", "::1", "::ffff:127.0.0.1"])
  func loopback(ip: String) throws { #expect(try refusal("", http: ip, gossip: ip).isEmpty) }

  @Test(
    "the API needs TLS and authentication, and the refusal names what it lacks",
    arguments: [
      ("", "--tls-cert, and also --token-file or --tls-client-ca"), ("--token-file t", "--tls-cert"),
      (tls, "--token-file or --tls-client-ca"), ("\(tls) --token-file t", nil), ("\(tls) --tls-client-ca a", nil),
      ("--gossip-key-file g", "--tls-cert, and also --token-file or --tls-client-ca"), ("--insecure", nil),
    ] as [(String, String?)])
  func http(flags: String, lacking: String?) throws {
    let text = try refusal(flags, http: "0.0.0.0")
    #expect(lacking.map { text.contains("--http 0.0.0.0:1 lacks \($0)\n") } ?? text.isEmpty, "\(text)")
    #expect(!text.contains("--gossip"))
  }

  @Test(
    "gossip needs a key, and nothing else replaces it",
    arguments: [
      ("", true), ("--gossip-label blue", true), ("\(tls) --token-file t", true), ("--gossip-key-file g", false),
      ("--insecure", false),
    ])
  func gossip(flags: String, isRefused: Bool) throws {
    let text = try refusal(flags, gossip: "10.0.0.1")
    #expect(isRefused ? text.contains("--gossip 10.0.0.1:2 lacks --gossip-key-file\n") : text.isEmpty, "\(text)")
  }

  @Test("one refusal names both ports, the commands that secure them, and --insecure")
  func both() throws {
    let text = try refusal("", http: "::", gossip: "::")
    for part in ["--http [::]:1", "--gossip [::]:2", "certs init", "certs issue", "--secure", "--insecure"] {
      #expect(text.contains(part), "\(part) in \(text)")
    }
  }
}
