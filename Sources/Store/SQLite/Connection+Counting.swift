import CQuartetSQLite

extension Connection {
  private final class RowCallback {
    let call: () -> Void

    init(_ call: @escaping () -> Void) { self.call = call }
  }

  /// Defines the SQL function `count_row(x)`, which calls `onRow` and is always true. In a `WHERE` clause it shows the
  /// progress of a sort, which returns nothing until it has read every row.
  package func defineRowCounter(_ onRow: @escaping () -> Void) throws(SQLiteError) {
    let code = sqlite3_create_function_v2(
      handle, "count_row", 1, SQLITE_UTF8, Unmanaged.passRetained(RowCallback(onRow)).toOpaque(),
      { context, _, _ in
        Unmanaged<RowCallback>.fromOpaque(sqlite3_user_data(context)).takeUnretainedValue().call()
        sqlite3_result_int(context, 1)
      }, nil, nil,
      { callback in
        if let callback { Unmanaged<RowCallback>.fromOpaque(callback).release() }
      })
    try check(code)
  }
}
