/// What file systems, file servers and desktops leave on a volume that people call empty.
package enum VolumeClutter {
  private static let names: Set<String> = ["lost+found", "System Volume Information", "Thumbs.db", "desktop.ini"]
  /// Such names are `.snapshot`, `@eaDir`, `#recycle` and `$RECYCLE.BIN`.
  private static let prefixes: [String] = [".", "@", "#", "$"]

  package static func includes(_ name: String) -> Bool {
    names.contains(name) || prefixes.contains { name.hasPrefix($0) }
  }
}
