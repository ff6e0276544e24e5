/// The labels and byte-to-code-point tables of the single-byte encodings in the WHATWG Encoding Standard, and of three
/// additional DOS code pages.
///
/// The tables are built in rather than taken from `iconv` for two reasons. First, minimal systems lack the C library's
/// tables. Second, for windows-1255 and windows-1258, `iconv` merges a letter and a combining mark into one character,
/// so its output differs from a browser's.
enum SingleByteTable {
  /// The labels and characters of each encoding.
  ///
  /// `labels` is a space-separated list, with each label in lowercase and reduced to letters and digits.
  ///
  /// `characters` lists the characters of the bytes 0x80 to 0xFF, in order. If an encoding maps all of 0x80 to 0x9F to
  /// the C1 control characters, the list starts at 0xA0 instead. The list uses this notation:
  /// - `‥` joins the two ends of an inclusive range of code points.
  /// - `_` is the no-break space, and `-` is the soft hyphen.
  /// - `�` marks an unmapped byte if the byte is 0xA0 or higher. For a lower byte, it stands for the C1 control
  ///   character with the same value as the byte.
  static let all: [(labels: String, characters: String)] = [
    (
      "ibm866 866 cp866 csibm866",
      "А‥п░▒▓│┤╡╢╖╕╣║╗╝╜╛┐└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀р‥яЁёЄєЇїЎў°∙·√№¤■_"
    ),
    (
      "iso88592 csisolatin2 iso885921987 isoir101 l2 latin2",
      "_Ą˘Ł¤ĽŚ§¨ŠŞŤŹ-ŽŻ°ą˛ł´ľśˇ¸šşťź˝žżŔÁÂĂÄĹĆÇČÉĘËĚÍÎĎĐŃŇÓÔŐÖ×ŘŮÚŰÜÝŢßŕáâăäĺćçčéęëěíîďđńňóôőö÷řůúűüýţ˙"
    ),
    (
      "iso88593 csisolatin3 iso885931988 isoir109 l3 latin3",
      "_Ħ˘£¤�Ĥ§¨İŞĞĴ-�Ż°ħ²³´µĥ·¸ışğĵ½�żÀÁÂ�ÄĊĈÇ‥Ï�ÑÒÓÔĠÖ×ĜÙÚÛÜŬŜßàáâ�äċĉç‥ï�ñòóôġö÷ĝùúûüŭŝ˙"
    ),
    (
      "iso88594 csisolatin4 iso885941988 isoir110 l4 latin4",
      "_ĄĸŖ¤ĨĻ§¨ŠĒĢŦ-Ž¯°ą˛ŗ´ĩļˇ¸šēģŧŊžŋĀÁ‥ÆĮČÉĘËĖÍÎĪĐŅŌĶÔÕÖ×ØŲÚÛÜŨŪßāá‥æįčéęëėíîīđņōķôõö÷øųúûüũū˙"
    ),
    (
      "iso88595 csisolatincyrillic cyrillic iso885951988 isoir144",
      "_Ё‥Ќ-Ў‥я№ё‥ќ§ўџ"
    ),
    (
      "iso88596 arabic asmo708 csiso88596e csiso88596i csisolatinarabic ecma114 iso885961987 iso88596e "
        + "iso88596i isoir127",
      "_���¤�������،-�������������\u{61b}���\u{61f}�\u{621}‥\u{63a}�����\u{640}‥\u{652}�������������"
    ),
    (
      "iso88597 csisolatingreek ecma118 elot928 greek greek8 iso885971987 isoir126 suneugreek",
      "_‘’£€₯¦§¨©ͺ«¬-�―°±²³΄΅Ά·ΈΉΊ»Ό½Ύ‥Ρ�Σ‥ώ�"
    ),
    (
      "iso88598 csiso88598e csiso88598i csisolatinhebrew hebrew iso885981988 iso88598e iso88598i isoir138 "
        + "logical visual",
      "_�¢‥©×«‥¹÷»¼½¾��������������������������������‗\u{5d0}‥\u{5ea}��\u{200e}\u{200f}�"
    ),
    (
      "iso885910 csisolatin6 isoir157 l6 latin6",
      "_ĄĒĢĪĨĶ§ĻĐŠŦŽ-ŪŊ°ąēģīĩķ·ļđšŧž―ūŋĀÁ‥ÆĮČÉĘËĖÍÎÏÐŅŌÓÔÕÖŨØŲÚ‥ßāá‥æįčéęëėíîïðņōóôõöũøųúûüýþĸ"
    ),
    (
      "iso885913",
      "_”¢£¤„¦§Ø©Ŗ«¬-®Æ°±²³“µ¶·ø¹ŗ»¼½¾æĄĮĀĆÄÅĘĒČÉŹĖĢĶĪĻŠŃŅÓŌÕÖ×ŲŁŚŪÜŻŽßąįāćäåęēčéźėģķīļšńņóōõö÷ųłśūüżž’"
    ),
    (
      "iso885914",
      "_Ḃḃ£ĊċḊ§Ẁ©ẂḋỲ-®ŸḞḟĠġṀṁ¶ṖẁṗẃṠỳẄẅṡÀ‥ÏŴÑ‥ÖṪØ‥ÝŶß‥ïŵñ‥öṫø‥ýŷÿ"
    ),
    (
      "iso885915 csisolatin9 l9",
      "_¡¢£€¥Š§š©‥³Žµ¶·ž¹º»ŒœŸ¿‥ÿ"
    ),
    (
      "iso885916",
      "_ĄąŁ€„Š§š©Ș«Ź-źŻ°±ČłŽ”¶·žčș»ŒœŸżÀÁÂĂÄĆÆ‥ÏĐŃÒÓÔŐÖŚŰÙÚÛÜĘȚßàáâăäćæ‥ïđńòóôőöśűùúûüęțÿ"
    ),
    (
      "koi8r cskoi8r koi koi8",
      "─│┌┐└┘├┤┬┴┼▀▄█▌▐░▒▓⌠■∙√≈≤≥_⌡°²·÷═║╒ё╓‥╡Ё╢‥╬©юабцдефгхи‥пярстужвьызшэщчъЮАБЦДЕФГХИ‥ПЯРСТУЖВЬЫЗШЭЩЧЪ"
    ),
    (
      "koi8u koi8ru",
      "─│┌┐└┘├┤┬┴┼▀▄█▌▐░▒▓⌠■∙√≈≤≥_⌡°²·÷═║╒ёє╔ії╗╘╙╚╛ґў╞╟╠╡ЁЄ╣ІЇ╦╧╨╩╪ҐЎ©юабцдефгхи‥пярстужвьызшэщчъЮАБЦДЕФГХИ‥ПЯРС"
        + "ТУЖВЬЫЗШЭЩЧЪ"
    ),
    (
      "macintosh csmacintosh mac xmacroman",
      "ÄÅÇÉÑÖÜáàâäãåçéèêëíìîïñóòôöõúùûü†°¢£§•¶ß®©™´¨≠ÆØ∞±≤≥¥µ∂∑∏π∫ªºΩæø¿¡¬√ƒ≈∆«»…_ÀÃÕŒœ–—“”‘’÷◊ÿŸ⁄€‹›ﬁﬂ‡·‚„‰ÂÊÁËÈ"
        + "ÍÎÏÌÓÔ\u{f8ff}ÒÚÛÙıˆ˜¯˘˙˚¸˝˛ˇ"
    ),
    (
      "windows874 dos874 iso885911 tis620",
      "€����…�����������‘’“”•–—��������_ก‥\u{e3a}����฿‥๛����"
    ),
    (
      "windows1250 cp1250 xcp1250",
      "€�‚�„…†‡�‰Š‹ŚŤŽŹ�‘’“”•–—�™š›śťžź_ˇ˘Ł¤Ą¦§¨©Ş«¬-®Ż°±˛ł´µ¶·¸ąş»Ľ˝ľżŔÁÂĂÄĹĆÇČÉĘËĚÍÎĎĐŃŇÓÔŐÖ×ŘŮÚŰÜÝŢßŕáâăäĺćçčé"
        + "ęëěíîďđńňóôőö÷řůúűüýţ˙"
    ),
    (
      "windows1251 cp1251 xcp1251",
      "ЂЃ‚ѓ„…†‡€‰Љ‹ЊЌЋЏђ‘’“”•–—�™љ›њќћџ_ЎўЈ¤Ґ¦§Ё©Є«¬-®Ї°±Ііґµ¶·ё№є»јЅѕїА‥я"
    ),
    (
      "windows1252 ansix341968 ascii cp1252 cp819 csisolatin1 ibm819 iso88591 iso885911987 isoir100 l1 latin1 "
        + "usascii xcp1252 xuserdefined",
      "€�‚ƒ„…†‡ˆ‰Š‹Œ�Ž��‘’“”•–—˜™š›œ�žŸ_¡‥ÿ"
    ),
    (
      "windows1253 cp1253 xcp1253",
      "€�‚ƒ„…†‡�‰�‹�����‘’“”•–—�™�›����_΅Ά£‥©�«¬-®―°±²³΄µ¶·ΈΉΊ»Ό½Ύ‥Ρ�Σ‥ώ�"
    ),
    (
      "windows1254 cp1254 csisolatin5 iso88599 iso885991989 isoir148 l5 latin5 xcp1254",
      "€�‚ƒ„…†‡ˆ‰Š‹Œ����‘’“”•–—˜™š›œ��Ÿ_¡‥ÏĞÑ‥ÜİŞß‥ïğñ‥üışÿ"
    ),
    (
      "windows1255 cp1255 xcp1255",
      "€�‚ƒ„…†‡ˆ‰�‹�����‘’“”•–—˜™�›����_¡¢£₪¥¦§¨©×«‥¹÷»¼½¾¿\u{5b0}‥\u{5c3}\u{5f0}\u{5f1}\u{5f2}\u{5f3}\u{5f4}����"
        + "���\u{5d0}‥\u{5ea}��\u{200e}\u{200f}�"
    ),
    (
      "windows1256 cp1256 xcp1256",
      "€\u{67e}‚ƒ„…†‡ˆ‰\u{679}‹Œ\u{686}\u{698}\u{688}\u{6af}‘’“”•–—\u{6a9}™\u{691}›œ\u{200c}\u{200d}\u{6ba}_،¢‥©"
        + "\u{6be}«‥¹\u{61b}»¼½¾\u{61f}\u{6c1}\u{621}‥\u{636}×\u{637}\u{638}\u{639}\u{63a}\u{640}\u{641}\u{642}"
        + "\u{643}à\u{644}â\u{645}\u{646}\u{647}\u{648}çèéêë\u{649}\u{64a}îï\u{64b}\u{64c}\u{64d}\u{64e}ô\u{64f}"
        + "\u{650}÷\u{651}ù\u{652}ûü\u{200e}\u{200f}\u{6d2}"
    ),
    (
      "windows1257 cp1257 xcp1257",
      "€�‚�„…†‡�‰�‹�¨ˇ¸�‘’“”•–—�™�›�¯˛�_�¢£¤�¦§Ø©Ŗ«¬-®Æ°‥·ø¹ŗ»¼½¾æĄĮĀĆÄÅĘĒČÉŹĖĢĶĪĻŠŃŅÓŌÕÖ×ŲŁŚŪÜŻŽßąįāćäåęēčéźėģķī"
        + "ļšńņóōõö÷ųłśūüżž˙"
    ),
    (
      "windows1258 cp1258 xcp1258",
      "€�‚ƒ„…†‡ˆ‰�‹Œ����‘’“”•–—˜™�›œ��Ÿ_¡‥ÂĂÄ‥Ë\u{300}ÍÎÏĐÑ\u{309}ÓÔƠÖ‥ÜƯ\u{303}ßàáâăä‥ë\u{301}íîïđñ\u{323}óôơö‥ü"
        + "ư₫ÿ"
    ),
    (
      "xmaccyrillic xmacukrainian",
      "А‥Я†°Ґ£§•¶І®©™Ђђ≠Ѓѓ∞±≤≥іµґЈЄєЇїЉљЊњјЅ¬√ƒ≈∆«»…_ЋћЌќѕ–—“”‘’÷„ЎўЏџ№Ёёяа‥ю€"
    ),
    // These DOS code pages are not in the Encoding Standard, but some programs still export files in them.
    (
      "ibm437 437 cp437",
      "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜ¢£¥₧ƒáíóúñÑªº¿⌐¬½¼¡«»░▒▓│┤╡╢╖╕╣║╗╝╜╛┐"
        + "└┴┬├─┼╞╟╚╔╩╦╠═╬╧╨╤╥╙╘╒╓╫╪┘┌█▄▌▐▀αßΓπΣσµτΦΘΩδ∞φε∩≡±≥≤⌠⌡÷≈°∙·√ⁿ²■_"
    ),
    (
      "ibm850 850 cp850",
      "ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜø£Ø×ƒáíóúñÑªº¿®¬½¼¡«»░▒▓│┤ÁÂÀ©╣║╗╝¢¥┐"
        + "└┴┬├─┼ãÃ╚╔╩╦╠═╬¤ðÐÊËÈıÍÎÏ┘┌█▄¦Ì▀ÓßÔÒõÕµþÞÚÛÙýÝ¯´-±‗¾¶§÷¸°¨·¹³²■_"
    ),
    (
      "ibm852 852 cp852",
      "ÇüéâäůćçłëŐőîŹÄĆÉĹĺôöĽľŚśÖÜŤťŁ×čáíóúĄąŽžĘę¬źČş«»░▒▓│┤ÁÂĚŞ╣║╗╝Żż┐"
        + "└┴┬├─┼Ăă╚╔╩╦╠═╬¤đĐĎËďŇÍÎě┘┌█▄ŢŮ▀ÓßÔŃńňŠšŔÚŕŰýÝţ´-˝˛ˇ˘§÷¸°¨˙űŘř■_"
    ),
  ]

  /// Expands the notation used in `all` to the 128 code points for the bytes 0x80 to 0xFF.
  static func parsed(_ text: String) -> [UInt16] {
    var codePoints: [UInt16] = []
    var isRange = false
    for scalar in text.unicodeScalars {
      switch scalar {
      case "‥": isRange = true
      case "_": codePoints.append(0xa0)
      case "-": codePoints.append(0xad)
      default:
        if isRange, let last = codePoints.last { codePoints += last + 1..<UInt16(scalar.value) }
        isRange = false
        codePoints.append(UInt16(scalar.value))
      }
    }
    // A list that expands to 96 code points starts at 0xA0, so prepend the 32 C1 control characters.
    if codePoints.count == 96 { codePoints = (0x80...0x9f) + codePoints }
    for index in 0..<32 where codePoints[index] == 0xfffd { codePoints[index] = 0x80 + UInt16(index) }
    precondition(codePoints.count == 128, "a table needs 128 code points, not \(codePoints.count)")
    return codePoints
  }
}
