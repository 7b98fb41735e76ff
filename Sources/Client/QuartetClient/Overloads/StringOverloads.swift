public import QuartetBase
public import QuartetModel

// The initialisers and `put` are disfavoured, so that a literal matches the original form and is not ambiguous.

extension Value {
  /// The UTF-8 of `text`.
  @_disfavoredOverload
  public init(_ text: String) { self = text.asValue }
}

extension KeyRange {
  /// The keys from `start` up to, but without, `end`.
  @_disfavoredOverload
  public init(start: String, end: String?) { self.init(start: Key(start), end: end.map { Key($0) }) }

  /// Exactly `key`.
  @_disfavoredOverload
  public init(only key: String) { self.init(only: Key(key)) }

  /// Every key that begins with `prefix`.
  @_disfavoredOverload
  public init(prefix: String) { self.init(prefix: Key(prefix)) }
}

extension Compare {
  @_disfavoredOverload
  public init(key: String, relation: Relation, target: Target) {
    self.init(key: Key(key), relation: relation, target: target)
  }
}

extension Operation {
  @_disfavoredOverload
  public static func put(key: some KeyConvertible, value: some ValueConvertible, wantsPrevious: Bool = false)
    -> Operation
  {
    .put(key: key.asKey, value: value.asValue, wantsPrevious: wantsPrevious)
  }

  public static func delete(key: some KeyConvertible, wantsPrevious: Bool = false) -> Operation {
    .delete(KeyRange(only: key.asKey), wantsPrevious: wantsPrevious)
  }

  public static func get(key: some KeyConvertible) -> Operation { .range(RangeQuery(range: KeyRange(only: key.asKey))) }
}
