import Tables

/// Any cell can be normalized, whatever spaces surround it, and its digest survives the stored form.
func fuzzSpellings(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  var (plain, padded, order) = (NormalizedRow(), NormalizedRow(), DateOrder())
  let cell = Array(input(start, count))
  plain.add(cell[...], seed: 1, order: &order)
  padded.add([0x20] + cell + [0x20], seed: 1, order: &order)
  require(plain == padded, "outer spaces count")
  require(NormalizedRow(key: plain.key, details: plain.details) == plain, "the stored form differs")
  return 0
}
