import Clockwork
import Testing

@testable import HTTP

/// A reference model for `CookieStore` that applies the rules of RFC 6265, section 5.4, to a plain list.
private struct PlainList {
  struct Line {
    var (name, value, domain, path): (String, String, String, String)
    var isShared: Bool
    var created: Int
  }

  var lines: [Line] = []
  private var moment = 0

  mutating func set(_ line: Line) {
    moment += 1
    var line = line
    line.created = moment
    let known = lines.firstIndex {
      ($0.name, $0.domain, $0.path, $0.isShared) == (line.name, line.domain, line.path, line.isShared)
    }
    if let known { lines[known].value = line.value } else { lines.append(line) }
  }

  func field(host: String, path: String) -> String? {
    let found = lines.filter { line in
      (host == line.domain || line.isShared && host.hasSuffix("." + line.domain))
        && (path == line.path || path.hasPrefix(line.path.hasSuffix("/") ? line.path : line.path + "/"))
    }
    let sorted = found.sorted { ($1.path.utf8.count, $0.created) < ($0.path.utf8.count, $1.created) }
    return sorted.isEmpty ? nil : sorted.map { "\($0.name)=\($0.value)" }.joined(separator: "; ")
  }
}

@Suite("The cookie store compared with a reference model")
struct CookieModelTests {
  @Test(
    "random sequences of responses and requests give the same Cookie fields as the model",
    arguments: 1...20 as ClosedRange<UInt64>)
  func random(seed: UInt64) {
    var generator = SplitMix64(seed: seed)
    let hosts = ["a.com", "www.a.com", "x.www.a.com", "b.com", "www.b.com", "aa.com", "a.co.uk", "b.a.co.uk"]
    let paths = ["/", "/x", "/x/", "/x/y", "/xy", "/y/z"]
    var visitor = Visitor()
    var list = PlainList()
    for turn in 0..<400 {
      let host = hosts.randomElement(using: &generator)!
      let path = paths.randomElement(using: &generator)!
      if Bool.random(using: &generator) {
        #expect(visitor.sends(to: "http://\(host)\(path)") == list.field(host: host, path: path))
        continue
      }
      let domain = hosts.filter { host == $0 || host.hasSuffix("." + $0) }.randomElement(using: &generator)!
      let isShared = domain != host || Bool.random(using: &generator)
      let name = ["a", "b", "c"].randomElement(using: &generator)!
      visitor.meets("\(name)=\(turn); Path=\(path)" + (isShared ? "; Domain=\(domain)" : ""), at: "http://\(host)/")
      list.set(.init(name: name, value: "\(turn)", domain: domain, path: path, isShared: isShared, created: 0))
    }
  }
}
