extension TaskKey {
  /// Creates the key for a host, which must be lowercase. An IPv6 address must be given without brackets.
  package init(host: String) {
    var host = host
    self = host.withUTF8 { TaskKey(hostBytes: $0[...]) }
  }

  /// Creates the key for a host, ignoring a trailing dot, since both spellings name the same host.
  package init(hostBytes host: Slice<UnsafeBufferPointer<UInt8>>) {
    self.init(host.last == UInt8(ascii: ".") ? host.dropLast() : host)
  }
}
