public import FoundationEssentials
public import QuartetBase
public import QuartetModel

/// A `Key`, or a `String` that stands for its UTF-8.
public protocol KeyConvertible: Sendable {
  var asKey: Key { get }
}

extension Key: KeyConvertible {
  public var asKey: Key { self }
}

extension String: KeyConvertible {
  public var asKey: Key { Key(self) }
}

/// A `Value`, bytes, or a `String` that stands for its UTF-8.
public protocol ValueConvertible: Sendable {
  var asValue: Value { get }
}

extension ValueConvertible where Self: Sequence<UInt8> {
  public var asValue: Value { Value(Array(self)) }
}

extension Value: ValueConvertible {
  public var asValue: Value { self }
}

extension String: ValueConvertible {
  public var asValue: Value { Value(Array(utf8)) }
}

extension Array: ValueConvertible where Element == UInt8 {}
extension ArraySlice: ValueConvertible where Element == UInt8 {}
extension Data: ValueConvertible {}
extension String.UTF8View: ValueConvertible {}

/// Names a write, so that a retry from any process takes effect once: a `UUID`, any text, or an ``Identifier``.
///
/// A UUID or text names the same write here, in `quartet kv` and in the HTTP header `X-Request-ID`.
public protocol IdempotencyKey: Sendable {
  var asIdentifier: Identifier { get }
}

extension IdempotencyKey {
  /// How long the key is remembered unless the caller says: an hour for a generated key, and 96 hours for a named one.
  var standardKeepFor: Interval { self is Identifier ? .seconds(3_600) : Limits.keepForNamed }
}

extension IdempotencyKey where Self == Identifier {
  /// Makes a new key, which only this process knows.
  public static func random() -> Identifier { Identifier.random() }
}

extension Identifier: IdempotencyKey {
  public var asIdentifier: Identifier { self }
}

extension String: IdempotencyKey {
  public var asIdentifier: Identifier { Identifier(naming: self) }
}

extension UUID: IdempotencyKey {
  public var asIdentifier: Identifier { Identifier(naming: uuidString) }
}
