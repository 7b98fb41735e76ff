/// Whether this program was compiled with full optimisation. Package.swift sets the flags.
package enum Build {
  #if DEBUG || QUARTET_PARTLY_OPTIMISED
    package static let isOptimised: Bool = false
  #else
    package static let isOptimised: Bool = true
  #endif

  package static let unoptimisedNotice: String =
    "not fully optimised: use cluster/package for production and benchmarks"
}
