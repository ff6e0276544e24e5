/// A writer for the Prometheus text exposition format 0.0.4 and for OpenMetrics 1.0.
///
///     var metrics = MetricsWriter(.prometheus)
///     metrics.gauge("ignareo_tasks", "Tasks that this node knows, by state.") {
///       $0.sample(3, ["state": "queued"])
///     }
///     let bytes = metrics.end()
///
/// Metric names should have a base unit suffix, such as `_seconds` or `_bytes`, as is the Prometheus convention. A
/// counter's name must end in `_total`, and a histogram's in `_seconds`. Metric and label names come from the program
/// itself, so an invalid name traps. A label value may be any text.
package struct MetricsWriter: Sendable {
  package enum Format: Sendable { case prometheus, openMetrics }

  /// A writer for the samples of one metric family, which all share its name.
  package struct Samples {
    fileprivate var writer: MetricsWriter
    fileprivate let name: String

    package mutating func sample(_ value: Int, _ labels: KeyValuePairs<String, String> = [:]) {
      writer.writeSampleLine(name, labels, "\(value)")
    }

    package mutating func sample(_ value: Double, _ labels: KeyValuePairs<String, String> = [:]) {
      writer.writeSampleLine(name, labels, MetricsWriter.text(of: value))
    }

    /// Writes a histogram's cumulative buckets, its sum in seconds and its count.
    package mutating func sample(_ histogram: DurationHistogram, _ labels: KeyValuePairs<String, String> = [:]) {
      var count = 0
      for (bound, bucketCount) in histogram.buckets {
        count += bucketCount
        writer.writeSampleLine("\(name)_bucket", labels, bound: MetricsWriter.text(of: bound), "\(count)")
      }
      writer.writeSampleLine("\(name)_sum", labels, MetricsWriter.text(of: histogram.seconds))
      writer.writeSampleLine("\(name)_count", labels, "\(count)")
    }
  }

  package let format: Format
  private var bytes: [UInt8] = []
  /// The names of the metric families written so far, to detect duplicates.
  private var families: Set<String> = []

  package init(_ format: Format = .prometheus) { self.format = format }

  /// Writes a gauge, a value that can go up and down.
  package mutating func gauge(_ name: String, _ help: String, _ body: (inout Samples) -> Void) {
    precondition(!name.hasSuffix("_total"), "\(name) is called like a counter")
    writeFamily(name, sampleName: name, "gauge", help, body)
  }

  package mutating func gauge(_ name: String, _ help: String, _ value: Int) {
    gauge(name, help) { $0.sample(value) }
  }

  package mutating func gauge(_ name: String, _ help: String, _ value: Double) {
    gauge(name, help) { $0.sample(value) }
  }

  /// Writes a counter, a value that only increases until the process exits.
  package mutating func counter(_ name: String, _ help: String, _ body: (inout Samples) -> Void) {
    precondition(name.hasSuffix("_total"), "the counter \(name) does not end in _total")
    // In OpenMetrics, the `_total` suffix is part of the sample name but not of the family name.
    writeFamily(format == .openMetrics ? String(name.dropLast(6)) : name, sampleName: name, "counter", help, body)
  }

  package mutating func counter(_ name: String, _ help: String, _ value: Int) {
    counter(name, help) { $0.sample(value) }
  }

  package mutating func histogram(_ name: String, _ help: String, _ body: (inout Samples) -> Void) {
    precondition(name.hasSuffix("_seconds"), "the histogram \(name) is one of durations and does not say so")
    writeFamily(name, sampleName: name, "histogram", help, body)
  }

  /// Finishes the output and returns it.
  package consuming func end() -> [UInt8] {
    var bytes = bytes
    if format == .openMetrics { bytes += "# EOF\n".utf8 }
    return bytes
  }

  private mutating func writeFamily(
    _ name: String, sampleName: String, _ type: String, _ help: String, _ body: (inout Samples) -> Void
  ) {
    precondition(Self.isValidName(name), "'\(name)' names no metric")
    precondition(families.insert(name).inserted, "the metric \(name) is written twice")
    bytes += "# HELP \(name) ".utf8
    appendEscaped(help, escapingQuotes: format == .openMetrics)
    bytes += "\n# TYPE \(name) \(type)\n".utf8
    var familyWriter = Samples(writer: self, name: sampleName)
    // Drop this writer's reference to the buffer, so that the copy in `familyWriter` owns it uniquely and appending
    // does not trigger a copy-on-write.
    bytes = []
    body(&familyWriter)
    self = familyWriter.writer
  }

  /// Writes one sample line. `bound` is a histogram bucket's upper bound, which becomes the `le` label.
  private mutating func writeSampleLine(
    _ name: String, _ labels: KeyValuePairs<String, String>, bound: String? = nil, _ value: String
  ) {
    bytes += name.utf8
    var separator = UInt8(ascii: "{")
    for (label, text) in labels {
      precondition(Self.isValidName(label) && label != "le", "'\(label)' names no label of \(name)")
      appendLabel(label, text, after: &separator)
    }
    if let bound { appendLabel("le", bound, after: &separator) }
    if separator == UInt8(ascii: ",") { bytes.append(UInt8(ascii: "}")) }
    bytes += " \(value)\n".utf8
  }

  private mutating func appendLabel(_ label: String, _ text: String, after separator: inout UInt8) {
    bytes.append(separator)
    separator = UInt8(ascii: ",")
    bytes += label.utf8
    bytes += "=\"".utf8
    appendEscaped(text, escapingQuotes: true)
    bytes.append(UInt8(ascii: "\""))
  }

  private mutating func appendEscaped(_ text: String, escapingQuotes: Bool) {
    for byte in text.utf8 {
      switch byte {
      case UInt8(ascii: "\\"): bytes += #"\\"#.utf8
      case UInt8(ascii: "\n"): bytes += #"\n"#.utf8
      case UInt8(ascii: "\"") where escapingQuotes: bytes += #"\""#.utf8
      default: bytes.append(byte)
      }
    }
  }

  private static func text(of value: Double) -> String {
    if value.isNaN { return "NaN" }
    return value.isInfinite ? (value < 0 ? "-Inf" : "+Inf") : "\(value)"
  }

  /// Returns whether `text` matches `[a-zA-Z_][a-zA-Z0-9_]*`. Prometheus also allows colons in metric names, but
  /// reserves them for recording rules, so they are rejected here.
  private static func isValidName(_ text: String) -> Bool {
    // This rejects a leading digit: in ASCII, all letters and the underscore come after "9".
    guard let first = text.utf8.first, first > UInt8(ascii: "9") else { return false }
    return text.utf8.allSatisfy { byte in
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
        UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "_"):
        true
      default: false
      }
    }
  }
}
