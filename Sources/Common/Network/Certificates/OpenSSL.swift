import CQuartetTLS

/// Helpers for calling OpenSSL: initialisation, errors and memory buffers.
enum OpenSSL {
  /// Initialises OpenSSL. Call this before any other OpenSSL function.
  static func prepare() { precondition(isPrepared, "OpenSSL cannot be initialised") }

  // Disable OpenSSL's exit handler. It would free OpenSSL's tables while other threads may still be in a handshake.
  private static let isPrepared = OPENSSL_init_ssl(UInt64(OPENSSL_INIT_NO_ATEXIT), nil) == 1

  /// Clears this thread's error queue, and returns the message of its first error.
  static func takeError() -> String {
    defer { ERR_clear_error() }
    return ERR_reason_error_string(ERR_get_error()).map { String(cString: $0) } ?? "OpenSSL gives no reason"
  }

  static func require(_ holds: Bool, _ what: String) throws(TLSError) {
    guard holds else { throw TLSError("\(what): \(takeError())") }
  }

  /// Unwraps the result of a call that can only fail by running out of memory.
  static func allocated<Pointer>(_ pointer: Pointer?) -> Pointer {
    guard let pointer else { preconditionFailure("OpenSSL is out of memory") }
    return pointer
  }

  /// Calls `body` with a temporary memory BIO that contains `bytes`.
  static func reading<Result>(_ bytes: [UInt8], _ body: (OpaquePointer) -> Result) -> Result {
    prepare()
    ERR_clear_error()
    let source = allocated(BIO_new(BIO_s_mem()))
    defer {
      BIO_free(source)
      ERR_clear_error()
    }
    BIO_write(source, bytes, Int32(bytes.count))
    return body(source)
  }

  /// Calls `body` with an empty memory BIO, and returns the bytes that it wrote.
  static func written(_ body: (OpaquePointer) -> Int32) -> [UInt8] {
    let target = allocated(BIO_new(BIO_s_mem()))
    defer { BIO_free(target) }
    let result = body(target)
    precondition(result > 0, "OpenSSL cannot write to memory: \(takeError())")
    var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(target))
    BIO_read(target, &bytes, Int32(bytes.count))
    return bytes
  }

  static func elements(of stack: OpaquePointer?) -> [UnsafeMutableRawPointer] {
    (0..<max(0, OPENSSL_sk_num(stack))).compactMap { OPENSSL_sk_value(stack, $0) }
  }

  /// A password callback that always fails. Without one, OpenSSL would prompt on the terminal.
  static let noPassword:
    @convention(c) (UnsafeMutablePointer<CChar>?, Int32, Int32, UnsafeMutableRawPointer?) -> Int32 = { _, _, _, _ in -1
    }
}
