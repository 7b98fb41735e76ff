import QuartetSystem

/// A code list as its publisher gives it; see `Tests/Published/README.md`.
public struct PublishedList: Sendable {
  public let system: String
  /// `active` or `retired`.
  public let status: String
  public let codes: [(code: String, name: String)]

  /// The lists of a file in `Tests/Published`.
  public static func read(_ name: String) throws -> [PublishedList] {
    let text = try LocalFiles.text(of: "\(ProjectFiles.root)/Tests/Published/\(name)")
    var lists: [PublishedList] = []
    for line in text.split(separator: "\n") {
      let words = line.split(separator: " ", maxSplits: line.first == " " ? 1 : 2).map(String.init)
      if line.first == " ", let last = lists.popLast() {
        lists.append(
          PublishedList(system: last.system, status: last.status, codes: last.codes + [(words[0], words[1])]))
      } else {
        lists.append(PublishedList(system: words[0], status: words[2], codes: []))
      }
    }
    return lists
  }
}
