/// How bytes stand for letters. Names and meanings are those of the Encoding Standard (WHATWG): what a page calls
/// `latin1` is windows-1252, and its `gb2312` is gb18030, because that is how browsers read them.
package enum Charset: Sendable, Equatable {
  case utf8
  case utf16(isBigEndian: Bool)
  /// Only JSON comes in it.
  case utf32(isBigEndian: Bool)
  /// A letter a byte: what the upper 128 stand for.
  case letters([UInt16])
  case pairs(PairCharset)

  /// ASCII is in it as it is.
  package var hasBytesForLetters: Bool {
    switch self {
    case .utf8, .letters, .pairs: true
    case .utf16, .utf32: false
    }
  }

  package static let windows1252 = Charset(label: Array("windows-1252".utf8)[...])!

  /// Nil for a name that says nothing, and for the charsets that browsers refuse to read (`utf-7`, `iso-2022-cn`,
  /// `hz-gb-2312`): their escapes hide from a filter what a reader sees.
  ///
  /// Only letters and digits of a name count, so that `UTF_8` and `windows1251` are understood too.
  package init?(label: ArraySlice<UInt8>) {
    var name: [UInt8] = []
    for byte in label {
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"): name.append(byte)
      case UInt8(ascii: "A")...UInt8(ascii: "Z"): name.append(byte | 0x20)
      default: break
      }
      // No name is as long, and this one may be a page.
      guard name.count < 40 else { return nil }
    }
    if name.elementsEqual("utf8".utf8) {
      self = .utf8
    } else {
      guard let charset = Self.named[String(decoding: name, as: UTF8.self)] else { return nil }
      self = charset
    }
  }

  private static let named: [String: Charset] = {
    var named: [String: Charset] = [:]
    let others: [(labels: String, charset: Charset)] = [
      ("unicode11utf8 unicode20utf8 xunicode20utf8", .utf8),
      ("utf16 utf16le csunicode iso10646ucs2 ucs2 unicode unicodefeff", .utf16(isBigEndian: false)),
      ("utf16be unicodefffe", .utf16(isBigEndian: true)),
      ("gb18030 gbk gb2312 chinese csgb2312 csiso58gb231280 gb231280 isoir58 xgbk cp936", .pairs(.gb18030)),
      ("big5 big5hkscs cnbig5 csbig5 xxbig5 cp950", .pairs(.big5)),
      ("euckr cseuckr csksc56011987 isoir149 korean ksc5601 ksc56011987 ksc56011989 windows949 cp949", .pairs(.korean)),
      ("shiftjis sjis csshiftjis ms932 mskanji windows31j xsjis cp932", .pairs(.shiftJIS)),
      ("eucjp cseucpkdfmtjapanese xeucjp", .pairs(.japaneseEUC)),
      ("iso2022jp csiso2022jp", .pairs(.japaneseMail)),
    ]
    for (labels, charset) in others + LetterTable.all.map({ ($0.labels, .letters(LetterTable.parsed($0.letters))) }) {
      for label in labels.split(separator: " ") { named[String(label)] = charset }
    }
    return named
  }()
}

/// The charsets in which a letter has two bytes and more.
package enum PairCharset: Sendable { case gb18030, big5, korean, shiftJIS, japaneseEUC, japaneseMail }
