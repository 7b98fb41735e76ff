import Glibc
import QuartetSystem

/// Reads and writes the text files beside the tests.
enum TextFiles {
  static let folder = String(#filePath.dropLast("/TextFiles.swift".count))

  static func names(in directory: String, ending: String) -> [String] {
    ((try? LocalFiles.names(in: directory)) ?? []).filter { $0.hasSuffix(ending) }
  }

  static func read(_ path: String) -> String? { try? LocalFiles.text(of: path) }

  static func write(_ text: String, to path: String) -> Bool {
    (try? LocalFiles.replace(path, with: Array(text.utf8))) != nil
  }

  static func isSet(_ variable: String) -> Bool { getenv(variable) != nil }
}
