/// Test vectors for `Content-Encoding: deflate`: one HTML page, compressed by zlib 1.2.13.
enum ContentVector {
  static let text = Array("<!DOCTYPE html><title>As the web is</title><p>as it was, as it is, as it will be</p>".utf8)

  /// The page in the zlib format, as the standard requires.
  static let zlib = GzipVector(
    "zlib",
    """
    78dab35174f1770e890c7055c828c9cdb1b329c92cc949b5732c5628c94855284f4d52c82cb6d18708da14d825162b649628942716eb2840
    9899705679664e8e4252aa8d7e811d0093211b93
    """, text
  ).bytes

  /// The page as raw DEFLATE without the zlib wrapper, as old servers send it.
  static let bare = GzipVector(
    "bare",
    """
    b35174f1770e890c7055c828c9cdb1b329c92cc949b5732c5628c94855284f4d52c82cb6d18708da14d825162b649628942716eb28409899
    705679664e8e4252aa8d7e811d00
    """, text
  ).bytes

  /// The `zlib` vector, compressed again with gzip.
  static let twice = GzipVector(
    "twice",
    """
    1f8b0800000000000203014c00b3ff78dab35174f1770e890c7055c828c9cdb1b329c92cc949b5732c5628c94855284f4d52c82cb6d18708
    da14d825162b649628942716eb28409899705679664e8e4252aa8d7e811d0093211b93614de7ba4c000000
    """, text
  ).bytes
}
