import HTTP

/// The cookie with which a site remembers that a visitor has followed a link such as `?lang=fr` or `/currency/EUR`.
package struct LocaleChoice: Equatable, Sendable {
  private static let maxNameLength = 64
  private static let maxPathLength = 256
  private static let maxCodeLength = "zh-hans-cn".utf8.count
  /// ISO 639-1 and ISO 3166-1.
  private static let languagesAndCountries = words(
    """
    aa ab ad ae af ag ai ak al am an ao aq ar as at au av aw ax ay az ba bb bd be bf bg bh bi bj bl bm bn bo bq br bs
    bt bv bw by bz ca cc cd ce cf cg ch ci ck cl cm cn co cr cs cu cv cw cx cy cz da de dj dk dm do dv dz ec ee eg eh
    el en eo er es et eu fa ff fi fj fk fm fo fr fy ga gb gd ge gf gg gh gi gl gm gn gp gq gr gs gt gu gv gw gy ha he
    hi hk hm hn ho hr ht hu hy hz ia id ie ig ii ik il im in io iq ir is it iu ja je jm jo jp jv ka ke kg kh ki kj kk
    kl km kn ko kp kr ks ku kv kw ky kz la lb lc lg li lk ln lo lr ls lt lu lv ly ma mc md me mf mg mh mi mk ml mm mn
    mo mp mq mr ms mt mu mv mw mx my mz na nb nc nd ne nf ng ni nl nn no np nr nu nv ny nz oc oj om or os pa pe pf pg
    ph pi pk pl pm pn pr ps pt pw py qa qu re rm rn ro rs ru rw sa sb sc sd se sg sh si sj sk sl sm sn so sq sr ss st
    su sv sw sx sy sz ta tc td te tf tg th ti tj tk tl tm tn to tr ts tt tv tw ty tz ua ug uk um ur us uy uz va vc ve
    vg vi vn vo vu wa wf wo ws xh ye yi yo yt za zh zm zu zw
    """)
  /// ISO 4217, without the code for no currency.
  private static let currencies = words(
    """
    aed afn all amd ang aoa ars aud awg azn bam bbd bdt bgn bhd bif bmd bnd bob bov brl bsd btn bwp byn bzd cad cdf
    che chf chw clf clp cny cop cou crc cuc cup cve czk djf dkk dop dzd egp ern etb eur fjd fkp gbp gel ghs gip gmd
    gnf gtq gyd hkd hnl hrk htg huf idr ils inr iqd irr isk jmd jod jpy kes kgs khr kmf kpw krw kwd kyd kzt lak lbp
    lkr lrd lsl lyd mad mdl mga mkd mmk mnt mop mru mur mvr mwk mxn mxv myr mzn nad ngn nio nok npr nzd omr pab pen
    pgk php pkr pln pyg qar ron rsd rub rwf sar sbd scr sdg sek sgd shp sle sll sos srd ssp stn svc syp szl thb tjs
    tmt tnd top try ttd twd tzs uah ugx usd usn uyi uyu uyw uzs ved ves vnd vuv wst xaf xag xau xba xbb xbc xbd xcd
    xdr xof xpd xpf xpt xsu xts xua yer zar zmw zwl
    """)
  private static let scripts = words("arab cyrl hans hant latn")
  /// Valid codes that may also be the reply in a consent link, such as `no` or `si`.
  private static let consentReplies = words("all da ja ne no si")
  /// Values of on/off settings, which have the form of a code but are not one.
  private static let switches = words("off ok on yes")
  /// Parts of parameter and cookie names that indicate a language, region or currency.
  private static let labelParts = ["lang", "lng", "locale", "i18n", "culture", "country", "region", "curr"]

  package let name: ArraySlice<UInt8>
  package let value: ArraySlice<UInt8>
  let path: ArraySlice<UInt8>

  /// Nil unless the value has the form of a code, and the cookie is safe to write into a header.
  package init?(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>, path: ArraySlice<UInt8>) {
    // The value may have two quotes around the code. 0x21...0x7e is visible ASCII.
    guard (1...Self.maxNameLength).contains(name.count), value.count <= Self.maxCodeLength + 2,
      name.first != UInt8(ascii: "$"), name.allSatisfy({ (0x21...0x7e).contains($0) && !";=".utf8.contains($0) }),
      Self.isCode(Self.code(in: value), isLabeled: true), path.first == .slash, path.count <= Self.maxPathLength,
      path.allSatisfy({ (0x21...0x7e).contains($0) && $0 != UInt8(ascii: ";") })
    else { return nil }
    self.name = name
    self.value = value
    self.path = path
  }

  /// `name=value`
  package var pair: String { String(decoding: name + [.equals] + value, as: UTF8.self) }

  /// The value without quotes, in lower case and with `-` for `_`, such as `pt-br`.
  package var code: String { Self.code(in: value) }

  /// Whether the cookie's path matches (RFC 6265, section 5.1.4).
  package func applies(to url: CrawlURL) -> Bool {
    url.path.starts(with: path) && (path.last == .slash || url.path.dropFirst(path.count).first ?? .slash == .slash)
  }

  /// Whether the URL contains the code, and so makes the choice without a cookie.
  func isSpelled(by url: CrawlURL) -> Bool { !Self.labels(of: code, in: url).isEmpty }

  /// Whether the cookie's value is a language, country or currency code that the URL has as a query value or a path
  /// segment.
  package static func isMade(by url: CrawlURL, name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) -> Bool {
    guard value.count <= maxCodeLength + 2 else { return false }
    let code = code(in: value)
    return labels(of: code, in: url).contains { isCode(code, isLabeled: isLabel($0) || isLabel(name)) }
  }

  /// Returns a label for each occurrence of the code in the URL: the query parameter's name, or the preceding path
  /// segment.
  private static func labels(of code: String, in url: CrawlURL) -> [ArraySlice<UInt8>] {
    let segments = url.path.split(separator: .slash)
    let parameters = url.query.split(separator: UInt8(ascii: "&")).map {
      (label: $0.prefix { $0 != .equals }, value: $0.drop { $0 != .equals }.dropFirst())
    }
    let spellings = parameters + zip([[]] + segments, segments).map { (label: $0, value: $1) }
    return spellings.filter { normalized($0.value) == code }.map(\.label)
  }

  /// - Parameter isLabeled: whether a name such as `lang` indicates a code. If so, words such as `no` and unlisted
  ///   codes such as `deu` or `USA` count too.
  private static func isCode(_ text: String, isLabeled: Bool) -> Bool {
    let tags = text.split(separator: "-", omittingEmptySubsequences: false)
    let first = tags[0]
    let subtags = tags.dropFirst()
    guard (2...3).contains(first.count), first.utf8.allSatisfy(\.isLetter), subtags.allSatisfy(isSubtag) else {
      return false
    }
    // A label or a subtag is evidence enough. A bare, unlabeled word must be a listed code.
    guard !isLabeled, subtags.isEmpty else { return !switches.contains(first) }
    return (languagesAndCountries.contains(first) || currencies.contains(first)) && !consentReplies.contains(first)
  }

  /// As in `pt-BR`, `zh-Hans` and `es-419`.
  private static func isSubtag(_ tag: Substring) -> Bool {
    languagesAndCountries.contains(tag) || scripts.contains(tag) || tag.count == 3 && tag.utf8.allSatisfy(\.isDigit)
  }

  private static func isLabel(_ name: ArraySlice<UInt8>) -> Bool {
    let name = name.lowercased
    return name == "hl" || labelParts.contains { name.contains($0) }
  }

  private static func code(in value: ArraySlice<UInt8>) -> String {
    normalized(value.filter { $0 != UInt8(ascii: "\"") }[...])
  }

  /// Sites convert between `pt_BR` and `pt-br`.
  private static func normalized(_ text: ArraySlice<UInt8>) -> String { text.lowercased.replacing("_", with: "-") }

  private static func words(_ text: String) -> Set<Substring> { Set(text.split(whereSeparator: \.isWhitespace)) }
}
