import DNS
import Glibc

/// Reads the system's resolver configuration (`resolv.conf`, `nsswitch.conf`, `gai.conf` and `hosts`) on a background
/// thread.
final class ResolverFiles: Sendable {
  static let system = ResolverFiles(root: "")

  private static let maxFileBytes = 16 << 20
  private static let thread = try? BackgroundThread("resolver-files")

  private let root: String
  /// The parsed hosts file, and the file's status when it was parsed. Blocklists can make the file large, so all event
  /// loops share this cache, and the file is parsed again only when its status changes.
  private let hosts = Lock<(status: FileStatus?, table: HostsFile)>((nil, HostsFile()))

  /// Creates a reader for the files in the directory `root + "/etc"`. An empty `root` selects the system's files.
  init(root: String) { self.root = root }

  /// Reads the configuration on the background thread and passes it to `completion` on `loop`. Passes nil if the
  /// configuration cannot be read right now, for example because file descriptors are exhausted.
  func load(on loop: EventLoop, completion: @escaping (ResolverConfiguration?) -> Void) {
    guard let thread = Self.thread else {
      loop.schedule(after: .zero) { completion(nil) }
      return
    }
    thread.run(on: loop, { [self] in read() }, then: completion)
  }

  func read() -> ResolverConfiguration? {
    var configuration = ResolverConfiguration()
    // `HOSTALIASES` and preloaded libraries change the results of `getaddrinfo`, and direct DNS queries would bypass
    // them. If either is in use, return the default configuration, which delegates every lookup to `getaddrinfo`.
    guard getenv("HOSTALIASES") == nil, !root.isEmpty || !Self.isInterposed else { return configuration }
    guard var resolvConf = text(of: "resolv.conf"), let nsswitch = text(of: "nsswitch.conf"),
      let gaiConf = text(of: "gai.conf"), let hosts = readHosts(), let interfaceAddresses = Self.interfaceAddresses()
    else { return nil }
    if let domains = getenv("LOCALDOMAIN") { resolvConf += "\nsearch \(String(cString: domains)) ." }
    if let options = getenv("RES_OPTIONS") { resolvConf += "\noptions \(String(cString: options))" }
    configuration.hostName = HostName.current?.lowercased() ?? ""
    configuration.resolvConf = ResolvConf(resolvConf, hostName: configuration.hostName, address: Self.address)
    configuration.sources = NameSources(nsswitch, resolvedIsRunning: access(root + "/run/systemd/resolve", F_OK) == 0)
    configuration.preference = AddressPreference(interfaces: interfaceAddresses, gaiConf: gaiConf)
    configuration.hosts = hosts
    return configuration
  }

  /// Returns the contents of the file `name` in `root + "/etc"`. A file that is missing or lacks read permission yields
  /// an empty string, because the C library treats it as empty. Returns nil if reading fails for another reason or the
  /// file has `maxFileBytes` or more.
  private func text(of name: String) -> String? {
    let path = "\(root)/etc/\(name)"
    guard access(path, R_OK) == 0 else { return "" }
    guard let bytes = try? File.contents(at: path, limit: Self.maxFileBytes), bytes.count < Self.maxFileBytes else {
      return nil
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  private func readHosts() -> HostsFile? {
    guard let status = try? FileStatus(at: root + "/etc/hosts") else { return HostsFile() }
    guard status.size < Self.maxFileBytes else { return nil }
    return hosts.withLock { cached in
      if cached.status != status {
        guard let text = text(of: "hosts") else { return nil }
        cached = (status, HostsFile(text, address: Self.address))
      }
      return cached.table
    }
  }

  private static func address(_ text: String) -> IPBytes? { SocketAddress(ip: text, port: 0)?.ipBytes }

  /// Returns this machine's IPv6 addresses, or nil if reading them fails. They are read from `/proc` because
  /// `getifaddrs` needs netlink, which service sandboxes often deny.
  private static func interfaceAddresses() -> [IPBytes]? {
    let path = "/proc/self/net/if_inet6"
    guard access(path, R_OK) == 0 else { return [] }
    return (try? File.contents(at: path))?.split(separator: UInt8(ascii: "\n")).compactMap { line in
      // Each line starts with the address as 32 hexadecimal digits.
      UInt128(String(decoding: line.prefix(32), as: UTF8.self), radix: 16).map {
        withUnsafeBytes(of: $0.bigEndian) { Array($0) }
      }
    }
  }

  /// Whether a preloaded library, such as proxychains or nss_wrapper, replaces `getaddrinfo`.
  private static let isInterposed: Bool = {
    guard getenv("LD_PRELOAD") != nil, let libc = dlopen("libc.so.6", RTLD_LAZY) else { return false }
    defer { dlclose(libc) }
    return dlsym(libc, "getaddrinfo") != dlsym(nil, "getaddrinfo")
  }()
}
