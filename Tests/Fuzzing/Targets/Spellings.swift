import Tables

/// Fuzzes the normalization of table cells, which gives a row the same digest after a spreadsheet reformats it.
/// Surrounding spaces must not change the digest, and the digest must survive a round trip through its stored form.
func fuzzSpellings(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  var plain = NormalizedRow()
  var padded = NormalizedRow()
  var order = DateOrder()
  let cell = Array(input(start, count))
  plain.add(cell[...], seed: 1, order: &order)
  padded.add([0x20] + cell + [0x20], seed: 1, order: &order)
  require(plain == padded, "outer spaces count")
  require(NormalizedRow(key: plain.key, details: plain.details) == plain, "the stored form differs")
  return 0
}
