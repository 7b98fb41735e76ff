/// The kernel's random identifier of the current boot. Processes that share it, even in containers, share a machine.
package enum BootID {
  /// A UUID, or empty if the kernel does not show it.
  package static let text: String = {
    let file = try? SmallFileContents("/proc/sys/kernel/random/boot_id")
    return String(decoding: file?.bytes.prefix(36) ?? [], as: UTF8.self)
  }()

  /// Its last 48 bits.
  package static let number: UInt64? = UInt64(text.suffix(12), radix: 16)
}
