/// The header with the name of a batch that would otherwise have none, in percent-encoded UTF-8.
///
/// Unlike `?name=`, it does not belong to the idempotency key, and an older coordinator ignores it.
package enum DefaultName {
  package static let header = "Ignareo-Default-Name"
}
