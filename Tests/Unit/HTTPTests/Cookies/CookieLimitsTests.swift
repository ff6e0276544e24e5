import Clockwork
import Testing

@testable import HTTP

@Suite("Cookie limits")
struct CookieLimitsTests {
  @Test("a cookie's name and value are limited to 4,096 bytes together, and an attribute to 1,024")
  func bytes() {
    var visitor = Visitor()
    let value = String(repeating: "x", count: 4092)
    visitor.meets("name=\(value)", "names=\(value)", at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/") == "name=\(value)")
    visitor.meets("a=1; Path=/\(String(repeating: "x", count: 1024))", at: "http://b.example/")
    #expect(visitor.sends(to: "http://b.example/") == "a=1")
  }

  @Test("a domain over its limit evicts expired cookies first, then the least recently used insecure ones")
  func domain() {
    var visitor = Visitor()
    visitor.meets("other=1", at: "https://b.example/")
    visitor.meets("safe=1; Secure; Path=/never", "old=1; Path=/never", "used=1; Path=/x", at: "https://a.example/")
    for number in 0..<29 { visitor.meets("short\(number)=1; Max-Age=1", at: "https://a.example/") }
    visitor.wait(seconds: 2)
    for number in 0..<149 { visitor.meets("n\(number)=1; Path=/n", at: "https://a.example/") }
    // The domain exceeded its limit by one cookie, and only the expired cookies were evicted.
    #expect(visitor.store.count == 1 + 3 + 149)
    for number in 149..<177 { visitor.meets("n\(number)=1; Path=/n", at: "https://a.example/") }
    _ = visitor.sends(to: "https://a.example/x")
    visitor.meets("last=1", at: "https://a.example/")
    #expect(visitor.store.count == 1 + 150)
    let names = Set(visitor.store.cookies(at: visitor.now).map { String(decoding: $0.name, as: UTF8.self) })
    #expect(names.isSuperset(of: ["other", "safe", "used", "last", "n176"]) && !names.contains("old"))
  }

  @Test("over the total limit, the least recently used cookies of all domains are evicted first")
  func all() {
    var visitor = Visitor()
    for number in 0..<3300 { visitor.meets("a=\(number)", at: "http://h\(number).example/") }
    #expect(visitor.store.count == 3300 && visitor.sends(to: "http://h0.example/") == "a=0")
    visitor.meets("a=last", at: "http://last.example/")
    #expect(visitor.store.count == 3000)
    #expect(visitor.sends(to: "http://h0.example/") == "a=0" && visitor.sends(to: "http://h1.example/") == nil)
    #expect(visitor.sends(to: "http://h301.example/") == nil && visitor.sends(to: "http://h302.example/") == "a=302")
  }

  @Test("the Cookie field is limited to less than 64 KiB")
  func field() throws {
    var visitor = Visitor()
    let value = String(repeating: "x", count: 4000)
    visitor.meets("first=1; Path=/x", at: "http://a.example/")
    for number in 0..<40 { visitor.meets("n\(number)=\(value)", at: "http://a.example/") }
    let sent = visitor.sends(to: "http://a.example/x")
    let field = try #require(sent)
    #expect(field.hasPrefix("first=1; n0=xx") && (60_000..<65_536).contains(field.utf8.count))
  }
}
