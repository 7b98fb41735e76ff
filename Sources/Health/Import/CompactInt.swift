/// Stores an `Int` in four bytes. This saves memory, because an import holds millions of these values.
@propertyWrapper
struct CompactInt: Sendable {
  private var stored: Int32
  init(wrappedValue: Int) { stored = Int32(clamping: wrappedValue) }
  var wrappedValue: Int {
    get { Int(stored) }
    set { stored = Int32(clamping: newValue) }
  }
}

/// An optional index in four bytes.
@propertyWrapper
struct CompactOptionalIndex: Sendable {
  private var stored: Int32
  init(wrappedValue: Int?) { stored = wrappedValue.map { Int32(clamping: $0) } ?? -1 }
  var wrappedValue: Int? {
    get { stored < 0 ? nil : Int(stored) }
    set { stored = newValue.map { Int32(clamping: $0) } ?? -1 }
  }
}
