import Glibc

/// The files of the checkout that tests read.
public enum ProjectFiles {
  /// The folder that holds Package.swift.
  public static let root: String = folder(of: folder(of: folder(of: #filePath)))

  /// Returns the folder of the calling source file.
  public static func folder(of file: String = #filePath) -> String {
    String(file[..<(file.lastIndex(of: "/") ?? file.startIndex)])
  }

  public static func text(_ path: String) throws -> String {
    guard let file = fopen(path, "r") else { throw Missing(path, remedy: "git checkout") }
    defer { fclose(file) }
    var bytes: [UInt8] = []
    while case let byte = getc(file), byte != EOF { bytes.append(UInt8(truncatingIfNeeded: byte)) }
    return String(decoding: bytes, as: UTF8.self)
  }
}
