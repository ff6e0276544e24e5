/// A Punycode encoder (RFC 3492) for internationalized domain labels: `bücher` becomes `bcher-kva`, which is written
/// `xn--bcher-kva` in a host name.
///
/// The numbers in this file derive from the parameters in section 5 of the RFC: base 36, tmin 1, tmax 26, skew 38, damp
/// 700, initial bias 72 and initial n 128. For example, 455 is (base - tmin) * tmax / 2.
enum Punycode {
  /// Encodes one label, which must be lowercase UTF-8. The result has no `xn--` prefix.
  static func encode(_ label: ArraySlice<UInt8>) -> [UInt8] {
    let codePoints = String(decoding: label, as: UTF8.self).unicodeScalars.map(\.value)
    var output = codePoints.filter { $0 < 0x80 }.map { UInt8($0) }
    let basicCount = output.count
    if basicCount > 0 { output.append(Octet.hyphen) }
    var next: UInt32 = 128
    var delta: UInt32 = 0
    var bias: UInt32 = 72
    var handled = basicCount
    while handled < codePoints.count {
      // Code points are encoded in numeric order, not in order of position.
      let minimum = codePoints.reduce(.max) { $1 >= next ? min($0, $1) : $0 }
      delta &+= (minimum - next) &* UInt32(handled + 1)
      next = minimum
      for codePoint in codePoints {
        if codePoint < next { delta &+= 1 }
        guard codePoint == next else { continue }
        append(delta, bias, to: &output)
        bias = adaptedBias(delta, count: UInt32(handled + 1), isFirst: handled == basicCount)
        delta = 0
        handled += 1
      }
      delta &+= 1
      next += 1
    }
    return output
  }

  /// Appends `number` as a generalized variable-length integer (RFC 3492, section 3.3). Each digit position has a
  /// threshold, and a digit below its threshold ends the number.
  private static func append(_ number: UInt32, _ bias: UInt32, to output: inout [UInt8]) {
    var rest: UInt32 = number
    var position: UInt32 = 36
    while true {
      let threshold = position <= bias ? 1 : min(position - bias, 26)
      if rest < threshold { return output.append(digit(rest)) }
      output.append(digit(threshold + (rest - threshold) % (36 - threshold)))
      rest = (rest - threshold) / (36 - threshold)
      position += 36
    }
  }

  /// Returns the new bias after encoding `delta` (RFC 3492, section 6.1). `count` is the number of code points encoded
  /// so far, including the current one. `isFirst` is true for the label's first delta.
  private static func adaptedBias(_ delta: UInt32, count: UInt32, isFirst: Bool) -> UInt32 {
    var delta = isFirst ? delta / 700 : delta / 2
    delta += delta / count
    var position: UInt32 = 0
    while delta > 455 {
      delta /= 35
      position += 36
    }
    return position + 36 * delta / (delta + 38)
  }

  private static func digit(_ value: UInt32) -> UInt8 {
    value < 26 ? UInt8(ascii: "a") + UInt8(value) : Octet.zero + UInt8(value - 26)
  }
}
