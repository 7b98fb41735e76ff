import Testing

@Suite("Code that the optimiser gets wrong without the package's flags")
struct OptimiserTests {
  @inline(never)
  private static func read(_ place: Int) async throws -> String {
    await Task.yield()
    try Task.checkCancellation()
    return "\(place)"
  }

  @Test("A task's tuple keeps the element that was known before a call that may throw")
  func tupleAcrossSuspension() async {
    let places: [Int] = await withTaskGroup(of: (Int, String?).self) { group in
      for place in 1...4 {
        group.addTask {
          do { return (place, try await Self.read(place)) } catch { return (place, nil) }
        }
      }
      return await group.reduce(into: []) { $0.append($1.0) }
    }
    #expect(places.sorted() == [1, 2, 3, 4])
  }
}
