import QuartetIdentifiers

extension String {
  /// Whether it is a plain number, as suppliers use who number their patients from 1. Other suppliers use the same
  /// ones. A valid patient number of a national scheme is unique and does not count.
  var isBareNumber: Bool {
    utf8.allSatisfy { (0x30...0x39).contains($0) } && (try? PatientNumber(self)) == nil
  }

  /// Whether it is a UUID.
  var isUnique: Bool {
    let groups = split(separator: "-", omittingEmptySubsequences: false)
    return groups.map(\.utf8.count) == [8, 4, 4, 4, 12]
      && utf8.allSatisfy { $0 == 0x2D || Character(Unicode.Scalar($0)).isHexDigit }
  }
}
