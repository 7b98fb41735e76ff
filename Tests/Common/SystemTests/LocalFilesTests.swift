import Glibc
import QuartetSystem
import QuartetTestSupport
import Testing

@Suite struct LocalFilesTests {
  @Test("What cannot be replaced stays as it was, and nothing is left beside it")
  func failedReplace() throws {
    let directory = try TemporaryDirectory()
    let path = directory.path + "/taken"
    try LocalFiles.makeDirectory(path + "/inside")
    #expect(throws: FileProblem.self) { try LocalFiles.replace(path, with: [1]) }
    #expect(try LocalFiles.names(in: directory.path) == ["taken"])
  }

  @Test("Paths are made absolute without looking at the disk")
  func absolutePaths() throws {
    #expect(try LocalFiles.absolute("/a/./b/../c//d/") == "/a/c/d")
    #expect(try LocalFiles.absolute("/../..") == "/")
    #expect(try LocalFiles.absolute("x") == LocalFiles.workingDirectory() + "/x")
  }

  @Test("Removing a tree does not follow links out of it")
  func remove() throws {
    let directory = try TemporaryDirectory()
    let outside = directory.path + "/outside"
    let tree = directory.path + "/tree"
    try LocalFiles.makeDirectory(tree + "/deep/er")
    try LocalFiles.replace(outside, with: [1])
    #expect(symlink(outside, tree + "/deep/link") == 0)
    #expect(symlink(directory.path, tree + "/up") == 0)
    try LocalFiles.remove(tree)
    #expect(try LocalFiles.names(in: directory.path) == ["outside"])
  }
}
