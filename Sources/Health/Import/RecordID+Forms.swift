import QuartetIdentifiers

extension String {
  /// True if this id is all digits. Many suppliers number their patients from 1, so such ids collide between suppliers.
  /// A valid NHS, CHI or H&C number is unique, and gives false.
  var isBareNumber: Bool {
    utf8.allSatisfy { (0x30...0x39).contains($0) } && (try? PatientNumber(self)) == nil
  }

  /// True if this id is a UUID, and so cannot collide between suppliers.
  var isUnique: Bool {
    let groups = split(separator: "-", omittingEmptySubsequences: false)
    return groups.map(\.utf8.count) == [8, 4, 4, 4, 12]
      && utf8.allSatisfy { $0 == 0x2D || Character(Unicode.Scalar($0)).isHexDigit }
  }
}
