import JSON

/// An origin of a start URL or of the scope, with what its robots.txt says.
package struct CrawlSite: Sendable {
  package let origin: [UInt8]
  /// A start URL has this origin, so it gets the task's credentials.
  package let isStart: Bool
  package var rules = RobotsRules([])
  /// `Crawl-delay`, in seconds.
  package var delay: Double?
  /// Why robots.txt could not be read, which forbids the whole site (RFC 9309, section 2.3.1.4).
  package var failure: String?

  package init(origin: String, isStart: Bool) { (self.origin, self.isStart) = (Array(origin.utf8), isStart) }

  init(json: JSONValue) {
    self.init(origin: json["origin"]?.string ?? "", isStart: json["start"]?.bool == true)
    rules = RobotsRules(text: json["rules"]?.string ?? "")
    (delay, failure) = (json["delay_s"]?.double, json["failure"]?.string)
  }

  func write(into writer: inout JSONWriter) {
    writer.object { site in
      site.member("origin", String(decoding: origin, as: UTF8.self))
      site.member("start", isStart)
      site.member("rules", rules.text)
      site.member("delay_s", ifPresent: delay)
      site.member("failure", ifPresent: failure)
    }
  }
}
