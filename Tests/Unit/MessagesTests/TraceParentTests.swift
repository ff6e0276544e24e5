import Messages
import Testing

@Suite("W3C trace context (traceparent)") struct TraceParentTests {
  private static let trace = "0af7651916cd43dd8448eb211c80319c"
  static let example = TraceParent("00-\(trace)-b7ad6b7169203331-01")!

  @Test("an outgoing request keeps the trace id and the flags, and gets its own span id")
  func next() {
    #expect(Self.example.traceID == Self.trace)
    #expect(Self.example.headerValue(0xab) == "00-\(Self.trace)-00000000000000ab-01")
  }

  @Test("the known fields of a future version are parsed, and invalid headers are rejected")
  func reading() {
    #expect(TraceParent("cc-\(Self.trace)-b7ad6b7169203331-01-more") == Self.example)
    let zeros = String(repeating: "0", count: 32)
    for text in [
      "", "00-\(Self.trace)-b7ad6b7169203331", "00-\(zeros)-b7ad6b7169203331-01",
      "ff-\(Self.trace)-b7ad6b7169203331-01",
      "00-\(Self.trace)-0000000000000000-01", "00-\(Self.trace.uppercased())-b7ad6b7169203331-01",
      "00-\(Self.trace)-b7ad6b7169203331-01-more", "00-\(Self.trace)-b7ad6b7169203331-01x",
    ] { #expect(TraceParent(text) == nil, "\(text)") }
  }
}
