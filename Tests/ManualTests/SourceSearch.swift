import Glibc
import QuartetTestSupport
import Testing

/// Returns the matches of a Perl pattern in the project's files, and fails if there are none. A match may span lines.
/// This calls grep, because Swift's own regular expressions are too slow for all sources.
func matches(of pattern: String, in path: String, files: String = "*.swift") throws -> Set<String> {
  let words = ["grep", "-rhozP", "--include", files, "-e", pattern, "\(ProjectFiles.root)/\(path)"]
  let command = words.map { "'" + $0.replacing("'", with: #"'"'"'"#) + "'" }.joined(separator: " ")
  let output = try #require(popen("LC_ALL=C " + command, "r"))
  var bytes: [UInt8] = []
  while let byte = UInt8(exactly: fgetc(output)) { bytes.append(byte) }
  try #require(pclose(output) == 0, "nothing in \(path) matches \(pattern)")
  return Set(bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) })
}
