extension TaskKey {
  /// Creates the rate limit key for a host: the hash that groups the host's tasks under one limit. The host must be
  /// lowercase. An IPv6 address must be given without brackets.
  package init(host: String) {
    var host = host
    self = host.withUTF8 { TaskKey(hostBytes: $0[...]) }
  }

  /// Creates the rate limit key for a host, with the same requirements as `init(host:)`. A trailing dot is ignored,
  /// since `example.com.` and `example.com` are the same host.
  package init(hostBytes host: Slice<UnsafeBufferPointer<UInt8>>) {
    self.init(host.last == UInt8(ascii: ".") ? host.dropLast() : host)
  }
}
