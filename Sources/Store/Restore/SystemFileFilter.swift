/// Recognises the files and folders that file systems, file servers and desktops create on an otherwise empty volume.
package enum SystemFileFilter {
  private static let names: Set<String> = ["lost+found", "System Volume Information", "Thumbs.db", "desktop.ini"]
  /// These prefixes match names such as `.snapshot`, `@eaDir`, `#recycle` and `$RECYCLE.BIN`.
  private static let prefixes: [String] = [".", "@", "#", "$"]

  package static func includes(_ name: String) -> Bool {
    names.contains(name) || prefixes.contains { name.hasPrefix($0) }
  }
}
