extension TaskKey {
  /// The key of a lowercase host; IPv6 without brackets.
  package init(host: String) {
    var host = host
    self = host.withUTF8 { TaskKey(hostBytes: $0[...]) }
  }

  /// A name with a trailing dot is the same host.
  package init(hostBytes host: Slice<UnsafeBufferPointer<UInt8>>) {
    self.init(host.last == UInt8(ascii: ".") ? host.dropLast() : host)
  }
}
