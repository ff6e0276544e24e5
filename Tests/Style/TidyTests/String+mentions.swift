import Glibc

extension String {
  /// `contains`, but by bytes. The rules search every line of the tree, which takes half a minute by characters.
  func mentions(_ word: String) -> Bool {
    strlen(self) == utf8.count ? strstr(self, word) != nil : contains(word)
  }
}
