/// A cache of each cluster member's decoded gossip metadata (its role, HTTP address, tags and so on), by member name.
/// It saves `Membership` from parsing the same JSON repeatedly: the metadata rarely changes, but a coordinator (a
/// member that distributes tasks) reads it for every member each second.
struct MetaCache {
  private var entries: [String: (bytes: [UInt8], meta: MemberMeta)] = [:]

  mutating func meta(_ bytes: [UInt8], of name: String) -> MemberMeta {
    if let entry = entries[name], entry.bytes == bytes { return entry.meta }
    let meta = MemberMeta(bytes: bytes)
    entries[name] = (bytes, meta)
    return meta
  }

  mutating func remove(_ name: String) { entries[name] = nil }
}
