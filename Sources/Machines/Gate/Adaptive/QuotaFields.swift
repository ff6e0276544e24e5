/// Collects the rate-limit headers of one response into quotas. A quota is an allowance, such as requests or tokens per
/// minute. Servers often describe one quota in two headers: `x-ratelimit-remaining-tokens` and
/// `x-ratelimit-reset-tokens` both belong to the quota named `tokens`.
struct QuotaFields {
  /// What the headers have said so far about one quota.
  private struct Group {
    let name: String
    var remaining: Double?
    /// When the quota is refilled, as the server wrote it. `ResetTime` parses it.
    var reset: Substring?
    /// Whether the header's name gives milliseconds as the unit of `reset`.
    var isInMilliseconds = false
  }

  private static let maximumFieldBytes = 512
  /// The text that the name of every rate-limit header contains.
  private static let marker = Array("limit".utf8)
  private static let milliseconds: Set<Substring> = ["ms", "msec", "millis", "milliseconds"]

  /// One entry for each quota.
  private var groups: [Group] = []

  var isEmpty: Bool { groups.isEmpty }

  /// Reads one response header, and ignores it unless it describes a quota.
  mutating func read(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) {
    guard name.count + value.count <= Self.maximumFieldBytes, Self.mentionsLimit(name) else { return }
    let name = String(decoding: name, as: UTF8.self).lowercased()
    let value = String(decoding: value, as: UTF8.self)[...]
    switch name {
    case "ratelimit": readList(value)
    case "x-shopify-shop-api-call-limit":
      // The value is `USED/SIZE`, such as `32/40`.
      let numbers = value.split(separator: "/").map(Self.number)
      guard numbers.count == 2, let used = numbers[0], let size = numbers[1] else { return }
      update(name) { $0.remaining = max(0, size - used) }
    default: readSingle(name, value)
    }
  }

  /// Returns the quotas whose remaining amount is known.
  ///
  /// - Parameters:
  ///   - now: the current time, to convert an absolute reset time into a delay.
  ///   - defaultRemaining: the remaining amount for a quota whose headers state none.
  func quotas(unixSeconds now: Double?, defaultRemaining: Double?) -> [Quota] {
    groups.compactMap { group in
      guard let remaining = group.remaining ?? defaultRemaining else { return nil }
      return Quota(
        name: group.name, remaining: remaining,
        reset: group.reset.flatMap { ResetTime.delay($0, isInMilliseconds: group.isInMilliseconds, unixSeconds: now) })
    }
  }

  /// A plain decimal. `Double` alone also accepts signs, "nan" and hexadecimal.
  static func number(_ text: Substring) -> Double? {
    guard text.utf8.count <= 24, text.utf8.allSatisfy({ (0x30...0x39).contains($0) || $0 == 0x2e }) else { return nil }
    return Double(text)
  }

  /// Whether the header's name contains `limit` in any case. This rejects nearly every other header without allocating.
  private static func mentionsLimit(_ name: ArraySlice<UInt8>) -> Bool {
    // `| 0x20` converts to lower case, and 0x6c is `l`.
    name.indices.contains { name[$0] | 0x20 == 0x6c && name[$0...].starts(with: marker) { $0 | 0x20 == $1 } }
  }

  /// Reads a header that has one value, such as `x-ratelimit-remaining-tokens`, `anthropic-ratelimit-tokens-remaining`
  /// or `x-rate-limit-reset`.
  private mutating func readSingle(_ name: String, _ value: Substring) {
    let words = name.split(separator: "-")
    let start = words.indices.first { words[$0] == "ratelimit" || words[...$0].suffix(2) == ["rate", "limit"] }
    guard let start else { return }
    // The words after `ratelimit` contain a role (`remaining` or `reset`), and the others form the quota's name. Words
    // such as `after` and `ms` are dropped, so that `reset-after-ms` and `remaining` belong to the same quota.
    var suffix = words[(start + 1)...].filter { $0 != "after" && $0 != "in" }
    let isInMilliseconds = suffix.last.map(Self.milliseconds.contains) == true && suffix.contains("reset")
    if isInMilliseconds { suffix.removeLast() }
    guard let role = suffix.firstIndex(where: { $0 == "remaining" || $0 == "reset" }) else { return }
    set(suffix.remove(at: role), to: value, in: suffix.joined(separator: "-"), isInMilliseconds: isInMilliseconds)
  }

  /// Reads the `RateLimit` header: `"minute";r=50;t=30, "day";r=900`, or `limit=100, remaining=50, reset=30` in earlier
  /// IETF drafts.
  private mutating func readList(_ value: Substring) {
    for item in value.split(separator: ",") {
      var name = ""
      for part in item.filter({ $0 != " " && $0 != "\"" }).split(separator: ";") {
        let pair = part.split(separator: "=", maxSplits: 1)
        if pair.count == 2 { set(pair[0], to: pair[1], in: name) } else if name.isEmpty { name = String(part) }
      }
    }
  }

  /// Stores a value in the quota `name`. `role` says which value it is: the remaining amount (`remaining` or `r`), or
  /// the reset time (`reset` or `t`). Any other role is ignored.
  private mutating func set(_ role: Substring, to value: Substring, in name: String, isInMilliseconds: Bool = false) {
    // Some servers append the policy: `100, 100;w=60`.
    let number = Self.number(value.prefix { $0 != "," && $0 != ";" })
    switch role {
    case "remaining", "r": update(name) { $0.remaining = number }
    case "reset", "t":
      update(name) {
        $0.reset = value
        $0.isInMilliseconds = isInMilliseconds
      }
    default: break
    }
  }

  /// Changes the quota `name`, and first creates it unless there are too many.
  private mutating func update(_ name: String, _ change: (inout Group) -> Void) {
    if let index = groups.firstIndex(where: { $0.name == name }) { return change(&groups[index]) }
    guard groups.count < Quota.maximumCount else { return }
    groups.append(Group(name: name))
    change(&groups[groups.count - 1])
  }
}
