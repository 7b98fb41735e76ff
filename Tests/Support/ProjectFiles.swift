import Glibc
import QuartetSystem

/// The files of the checkout that tests read.
public enum ProjectFiles {
  /// The folder that holds Package.swift.
  public static let root: String = LocalFiles.directory(of: LocalFiles.directory(of: folder(of: #filePath)))

  /// Returns the folder of the calling source file.
  public static func folder(of file: String = #filePath) -> String { LocalFiles.directory(of: file) }

  /// Returns the text of a golden file. With `REWRITE=1` it first writes `actual` there.
  public static func golden(_ path: String, rewritingWith actual: String) throws -> String {
    if getenv("REWRITE") != nil { try LocalFiles.replace(path, with: Array(actual.utf8)) }
    return try LocalFiles.text(of: path)
  }
}

/// Real FHIR files, if they are at hand: in the folder that `QUARTET_FHIR_SAMPLES` names, or in
/// `../shared/fhir-samples` beside the package.
public enum FHIRSamples {
  public static let folder: String? =
    getenv("QUARTET_FHIR_SAMPLES").map { String(cString: $0) }
    ?? [ProjectFiles.root + "/../shared/fhir-samples"].first(where: LocalFiles.exists)

  public static var areHere: Bool { folder != nil }

  /// The names of the files, in order.
  public static var names: [String] {
    folder.flatMap { try? LocalFiles.names(in: $0) }?.filter { $0.hasSuffix(".json") } ?? []
  }

  public static func bytes(_ name: String) throws -> [UInt8] { try LocalFiles.contents(of: "\(folder ?? "")/\(name)") }
}
