import JSON

/// Fuzzes the conversions between the forms of Foundation's types. The input is a URL reference and, on a second line,
/// its base. The first line is also read as a JSON number, which is converted to the parts of a `Decimal`.
func fuzzFoundationForms(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let lines = input(start, count).split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    .map { String(decoding: $0, as: UTF8.self) }
  let reference = URIReference(lines[0])
  require(reference.text.utf8.elementsEqual(lines[0].utf8), "splitting a reference has changed it")
  let base = lines.count > 1 ? lines[1] : ""
  let resolved = reference.resolved(against: URIReference(base)).text
  require(resolved.utf8.count <= lines[0].utf8.count + base.utf8.count + 1, "a resolved URL has grown")

  guard let number = try? JSONValue.parse(lines[0]), let parts = DecimalParts(number) else { return 0 }
  let json = unwrap(try? JSONValue.encoding(parts), "the parts cannot be encoded")
  let words = unwrap(try? json["mantissa"]?.decode([UInt16].self), "there is no mantissa")
  let mantissa = words.reversed().reduce(UInt128(0)) { $0 << 16 | UInt128($1) }
  let sign = json["isNegative"]?.bool == true ? "-" : ""
  let rebuilt = unwrap(try? JSONValue.parse("\(sign)\(mantissa)e\(json["exponent"]?.text ?? "")"), "no number")
  let digitCount = unwrap(number.decimalDigits, "the value is not a number").digits.count
  require(digitCount > 38 || rebuilt == number, "a number of up to 38 digits has changed")
  return 0
}
