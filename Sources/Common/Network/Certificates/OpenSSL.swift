import CQuartetTLS

/// What all calls to OpenSSL share.
enum OpenSSL {
  /// To be called before anything else of OpenSSL.
  static func prepare() { precondition(isPrepared, "OpenSSL cannot be initialised") }

  // By default OpenSSL frees its tables when the process exits, while other threads may be in a handshake.
  private static let isPrepared = OPENSSL_init_ssl(UInt64(OPENSSL_INIT_NO_ATEXIT), nil) == 1

  /// Takes the errors of this thread, and returns the words of the first.
  static func takeError() -> String {
    defer { ERR_clear_error() }
    return ERR_reason_error_string(ERR_get_error()).map { String(cString: $0) } ?? "OpenSSL gives no reason"
  }

  static func require(_ holds: Bool, _ what: String) throws(TLSError) {
    guard holds else { throw TLSError("\(what): \(takeError())") }
  }

  /// The result of a call that fails only when memory is used up.
  static func allocated<Pointer>(_ pointer: Pointer?) -> Pointer {
    guard let pointer else { preconditionFailure("OpenSSL has no memory") }
    return pointer
  }

  /// Lends `body` a BIO that holds `bytes`.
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

  /// What `body` writes to a BIO.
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

  /// Without it OpenSSL asks for a password on the terminal.
  static let noPassword:
    @convention(c) (UnsafeMutablePointer<CChar>?, Int32, Int32, UnsafeMutableRawPointer?) -> Int32 = { _, _, _, _ in -1
    }
}
