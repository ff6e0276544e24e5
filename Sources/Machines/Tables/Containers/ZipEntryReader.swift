import Checksum
import HTTP

/// Decompresses one entry of a zip archive in pieces, and verifies its size and CRC-32.
package final class ZipEntryReader {
  private let entry: ZipArchive.Entry
  /// The input that has not been consumed.
  private var inputs: [ArraySlice<UInt8>]
  /// The read offset in the first of `inputs`.
  private var offset = 0
  /// The decompressor; nil for a stored (uncompressed) entry.
  private let inflater: GzipReader?
  private var outputByteCount = 0
  /// The running CRC-32 of a stored entry's data.
  private var storedCRC: UInt32 = 0

  init(_ entry: ZipArchive.Entry, data: ArraySlice<UInt8>) {
    self.entry = entry
    inflater = entry.method == 0 ? nil : GzipReader()
    // Zip and gzip share DEFLATE and CRC-32, so a gzip header and trailer let the gzip reader verify the entry.
    let trailer = [entry.crc, UInt32(truncatingIfNeeded: entry.size)].flatMap { word in
      (0..<4).map { UInt8(truncatingIfNeeded: word >> (8 * $0)) }
    }
    inputs = inflater == nil ? [data] : [[0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff], data, trailer[...]]
  }

  /// The next piece, never empty; nil at the end, once the entry is verified.
  package func next() throws(TableError) -> [UInt8]? {
    let piece: [UInt8]?
    if let inflater { piece = try inflated(by: inflater) } else { piece = try stored() }
    outputByteCount += piece?.count ?? 0
    // The declared size was checked against the limit, so this also stops a zip bomb that understates it.
    guard piece == nil ? outputByteCount == entry.size : outputByteCount <= entry.size else {
      throw corrupt("has the wrong size")
    }
    return piece
  }

  private func stored() throws(TableError) -> [UInt8]? {
    let piece = Array(inputs[0].prefix(TableLimits.outputChunkBytes))
    inputs[0] = inputs[0].dropFirst(piece.count)
    guard !piece.isEmpty else {
      guard storedCRC == entry.crc else { throw corrupt("fails its CRC check") }
      return nil
    }
    storedCRC = checksum_crc32(storedCRC, piece, piece.count)
    return piece
  }

  private func inflated(by inflater: GzipReader) throws(TableError) -> [UInt8]? {
    do throws(GzipError) {
      while let input = inputs.first {
        if let piece = try inflater.next(in: input.span, at: &offset) { return piece }
        inputs.removeFirst()
        offset = 0
      }
      try inflater.end()
      return nil
    } catch {
      switch error.cause {
      case .checksumMismatch: throw corrupt("fails its CRC check")
      case .lengthMismatch: throw corrupt("has the wrong size")
      default: throw corrupt("is not valid deflate data")
      }
    }
  }

  private func corrupt(_ cause: String) -> TableError {
    ZipArchive.corrupt("\(TableError.quoted(entry.name.utf8)) \(cause)")
  }
}
