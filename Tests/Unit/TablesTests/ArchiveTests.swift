import JSON
import Testing

@testable import Tables

/// Builds a zip archive. Each deflate stream consists of one stored (uncompressed) block.
func zipped(_ files: KeyValuePairs<String, String>, method: Int = 8, flags: Int = 0, size: Int? = nil) -> [UInt8] {
  func fields(_ values: (value: Int, bytes: Int)...) -> [UInt8] {
    values.flatMap { field in (0..<field.bytes).map { UInt8(truncatingIfNeeded: field.value >> (8 * $0)) } }
  }
  var body = [UInt8]()
  var directory = [UInt8]()
  for (name, text) in files {
    let count = text.utf8.count
    let crc = ~text.utf8.reduce(UInt32.max) { crc, byte in
      (0..<8).reduce(crc ^ UInt32(byte)) { crc, _ in crc >> 1 ^ (crc & 1) * 0xedb8_8320 }
    }
    let data = (method == 8 ? fields((1, 1), (count, 2), (~count, 2)) : []) + text.utf8
    let common = fields(
      (20, 2), (flags, 2), (method, 2), (0, 4), (Int(crc), 4), (data.count, 4), (size ?? count, 4),
      (name.utf8.count, 2), (0, 2))
    directory += fields((0x0201_4b50, 4), (20, 2)) + common + fields((0, 6), (0, 4), (body.count, 4)) + name.utf8
    body += fields((0x0403_4b50, 4)) + common + name.utf8 + data
  }
  let end = fields((0x0605_4b50, 4), (0, 4), (files.count, 2), (files.count, 2), (directory.count, 4), (body.count, 6))
  return body + directory + end
}

func extracted(_ archive: [UInt8]) throws(TableError) -> (text: [UInt8], reader: ArchiveReader) {
  let reader = try ArchiveReader(archive)
  var text: [UInt8] = []
  while let piece = try reader.next() { text += piece }
  return (text, reader)
}

@Suite("Zip archives") struct ArchiveTests {
  private func errorText(_ archive: [UInt8]) -> String {
    refusal { () throws(TableError) in _ = try extracted(archive) }
  }

  @Test("an archive's only data file is extracted and verified", arguments: [0, 8])
  func oneFile(method: Int) throws {
    var archive = zipped(["d/a.CSV": "url\n", "__MACOSX/d/._a.CSV": "x", "d/": "", "logo.png": "x"], method: method)
    let (text, reader) = try extracted(archive)
    #expect(text == Array("url\n".utf8) && reader.name == "d/a.CSV")
    archive[try #require(archive.firstIndex(of: UInt8(ascii: "u")))] ^= 1
    #expect(errorText(archive).hasSuffix("fails its CRC check"))
    #expect(errorText(zipped(["a.csv": "url\n"], method: method, size: 2)).hasSuffix("has the wrong size"))
  }

  @Test("an unreadable archive is rejected with the cause")
  func refused() {
    #expect(errorText(zipped(["a.csv": "", "b.json": ""])).contains("2 data files ('a.csv', 'b.json')"))
    #expect(errorText(zipped(["a.png": ""])).hasSuffix("only 'a.png'"))
    #expect(errorText(zipped(["a.csv": ""], flags: 1)).contains("is encrypted"))
    #expect(errorText(zipped(["a.csv": ""], method: 14)).contains("compression method 14"))
    #expect(errorText(zipped(["a.csv": ""], size: 3 << 30)).hasSuffix("the limit is 2048 MiB"))
    #expect(errorText(zipped(["mimetype": "", "content.xml": ""])).contains("not an .xlsx workbook"))
    let whole = zipped(["a.csv": "url\n"])
    for count in whole.indices { #expect(errorText(Array(whole.prefix(count))).contains("corrupt or incomplete")) }
  }
}

@Suite("Workbooks") struct WorkbookTests {
  private func workbook(_ rows: String) -> [UInt8] {
    let parts = [("worksheet", "h.xml"), ("worksheet", "/xl/s.xml"), ("sharedStrings", "t.xml"), ("styles", "f.xml")]
    let relationships = parts.enumerated().map { "<Relationship Id='r\($0)' Type='x/\($1.0)' Target='\($1.1)'/>" }
    return zipped([
      "xl/workbook.xml": "<w><sheet name='Old' state='hidden' r:id='r0'/><sheet name='R&amp;D' r:id='r1'/></w>",
      "xl/_rels/workbook.xml.rels": "<R>\(relationships.joined())</R>",
      "xl/t.xml":
        "<sst><si><t>url</t></si><si><r><t>'+a\"</t></r><r><t>_x000D_\nb</t></r><rPh><t>x</t></rPh></si></sst>",
      "xl/f.xml": "<s><cellStyleXfs><xf numFmtId='9'/></cellStyleXfs><cellXfs><xf/><xf numFmtId='14'/></cellXfs></s>",
      "xl/s.xml": "<x:worksheet><x:sheetData>\(rows)</x:sheetData></x:worksheet>",
    ])
  }

  @Test("the cells of the first visible sheet are read verbatim, and errors name the row")
  func cells() throws {
    let (text, reader) = try extracted(
      workbook(
        """
        <row r="2"><c r="A2" t="s"><v>0</v></c><c t="inlineStr"><is><t>note</t></is></c></row>
        <row><c t="str"><f>X()</f><v>http://a/</v></c><c t="s"><v>1</v></c><c r="D3" t="b"><v>1</v></c>
        <c s="1"><v>45351</v></c></row><row r="9"><c r="B9" t="e"><v>#N/A</v></c></row>
        """))
    #expect(reader.selectionDescription == "sheet 'R&D', the first of 2")
    let made = try made(
      text,
      order {
        $0.keepsColumns = true
        $0.skipsInvalid = true
      }, origin: .sheet
    ).lines.map(
      json)
    #expect(made[0]["meta"]?.text == #"{"url":"http://a/","note":"'+a\"\r\nb","3":"","4":"TRUE","5":"2024-02-29"}"#)
    #expect(made[1]["args"]?["message"]?.string == "row 9: the URL is empty" && made.count == 2)
  }

  @Test(
    "a workbook with a cell whose value cannot be determined is rejected",
    arguments: ["<c r='AB1'><f>1+1</f><v/></c>", "<c r='AB1' t='s'><v>2</v></c>", "<c r='AC1'/><c r='AB1'/>"])
  func unknown(_ cells: String) {
    #expect(
      refusal { () throws(TableError) in _ = try extracted(workbook("<row>\(cells)</row>")) }.hasPrefix("cell AB1"))
  }

  @Test(
    "numbers are formatted without losing digits, and dates in ISO 8601",
    arguments: [
      ("General", "0.30000000000000004", "0.3"), ("General", "19.989999999999998", "19.99"),
      ("General", "1E-3", "0.001"), ("General", "-1.5E+20", "-150000000000000000000"), ("General", "0", "0"),
      ("General", "12345678901234567", "12345678901234567"), ("General", "0.99999999999999999", "1"),
      ("00000", "1067", "01067"), (#"[Red]#,##0.00\ "days""#, "1234.5", "1234.50"), ("0.0", "2.345", "2.345"),
      ("0%", "0.075", "7.5%"), ("0.00E+00", "120", "120"), ("[$-409]d-mmm-yy;@", "45351", "2024-02-29"),
      ("dd.mm.yyyy", "45351.5", "2024-02-29T12:00:00"), ("yyyy-mm-dd hh:mm", "59", "1900-02-28T00:00:00"),
      ("h:mm AM/PM", "0.75", "18:00:00"), ("[h]:mm", "1.5", "36:00:00"), ("mm:ss.0", "5.787037E-6", "00:00:00.500"),
    ])
  func numbers(_ code: String, _ stored: String, _ shown: String) {
    #expect(NumberFormat(code: code).text(of: stored, uses1904: false) == shown)
  }
}
