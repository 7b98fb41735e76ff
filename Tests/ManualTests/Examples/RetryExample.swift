import QuartetClient

/// Takes one item from the stock, however often a crash makes the job run again for this order.
func takeFromStock(for order: Int, in wales: Keyspace) async throws {
  try await wales.update("stock", as: Int.self, request: "order-\(order)") { ($0 ?? 100) - 1 }
}
