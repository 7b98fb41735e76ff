extension [UInt8] {
  /// Appends zero bytes. This is in Base because every build optimises Base. In an unoptimised target, appending
  /// `repeatElement` makes several generic calls for each byte.
  @inline(never)
  package mutating func appendZeros(_ count: Int) { append(contentsOf: repeatElement(0, count: count)) }
}
