/// A character encoding, with the labels and mappings of the WHATWG Encoding Standard. As in browsers, the label
/// `latin1` means windows-1252 and `gb2312` means gb18030.
package enum Charset: Sendable, Equatable {
  case utf8
  case utf16(isBigEndian: Bool)
  /// UTF-32, which the Encoding Standard omits. `init?(label:)` never returns it. It is used only when `BodyText`
  /// detects it from the first bytes of a JSON body.
  case utf32(isBigEndian: Bool)
  /// A single-byte encoding, with the code points of the bytes 0x80 to 0xFF.
  case singleByte([UInt16])
  case multiByte(MultiByteCharset)

  /// Whether the encoding is ASCII-compatible, meaning that it encodes ASCII text as the same bytes.
  package var isASCIICompatible: Bool {
    switch self {
    case .utf8, .singleByte, .multiByte: true
    case .utf16, .utf32: false
    }
  }

  package static let windows1252 = Charset(label: Array("windows-1252".utf8)[...])!

  /// Looks up an encoding by its label. Case is ignored, as are all characters except ASCII letters and digits, so
  /// `UTF_8` and `windows1251` are also recognized.
  ///
  /// Returns nil for an unknown label. It also returns nil for `utf-7`, `iso-2022-cn` and `hz-gb-2312`. Browsers refuse
  /// to decode these encodings, because their escape sequences can hide content from a security filter.
  package init?(label: ArraySlice<UInt8>) {
    var name: [UInt8] = []
    for byte in label {
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"): name.append(byte)
      case UInt8(ascii: "A")...UInt8(ascii: "Z"): name.append(byte | 0x20)
      default: break
      }
      // Stop early: no known label is this long, and a malformed `label` could be as large as a whole web page.
      guard name.count < 40 else { return nil }
    }
    if name.elementsEqual("utf8".utf8) {
      self = .utf8
    } else {
      guard let charset = Self.named[String(decoding: name, as: UTF8.self)] else { return nil }
      self = charset
    }
  }

  /// The encodings by label. Labels are in lowercase and reduced to letters and digits.
  private static let named: [String: Charset] = {
    var named: [String: Charset] = [:]
    let others: [(labels: String, charset: Charset)] = [
      ("unicode11utf8 unicode20utf8 xunicode20utf8", .utf8),
      ("utf16 utf16le csunicode iso10646ucs2 ucs2 unicode unicodefeff", .utf16(isBigEndian: false)),
      ("utf16be unicodefffe", .utf16(isBigEndian: true)),
      ("gb18030 gbk gb2312 chinese csgb2312 csiso58gb231280 gb231280 isoir58 xgbk cp936", .multiByte(.gb18030)),
      ("big5 big5hkscs cnbig5 csbig5 xxbig5 cp950", .multiByte(.big5)),
      (
        "euckr cseuckr csksc56011987 isoir149 korean ksc5601 ksc56011987 ksc56011989 windows949 cp949",
        .multiByte(.eucKR)
      ),
      ("shiftjis sjis csshiftjis ms932 mskanji windows31j xsjis cp932", .multiByte(.shiftJIS)),
      ("eucjp cseucpkdfmtjapanese xeucjp", .multiByte(.eucJP)),
      ("iso2022jp csiso2022jp", .multiByte(.iso2022JP)),
    ]
    for (labels, charset) in others
      + SingleByteTable.all.map({ ($0.labels, .singleByte(SingleByteTable.parsed($0.characters))) })
    {
      for label in labels.split(separator: " ") { named[String(label)] = charset }
    }
    return named
  }()
}

/// The legacy multi-byte encodings for Chinese, Japanese and Korean.
package enum MultiByteCharset: Sendable { case gb18030, big5, eucKR, shiftJIS, eucJP, iso2022JP }
