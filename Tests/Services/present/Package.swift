// swift-tools-version: 6.2
import PackageDescription

// A service whose own targets have names that Quartet once used, and two that it still re-exports.
let package = Package(
  name: "present", dependencies: [.package(path: "../quartet")],
  targets: [
    .target(name: "Storage"), .target(name: "HTTP"), .target(name: "Model"), .target(name: "JSON"),
    .executableTarget(
      name: "present",
      dependencies: [
        "Storage", "HTTP", "Model", "JSON",
        .product(name: "QuartetClient", package: "quartet", moduleAliases: ["Model": "QuartetFormerModel"]),
        .product(name: "QuartetEncounters", package: "quartet", moduleAliases: ["JSON": "QuartetFormerJSON"]),
        .product(name: "QuartetTesting", package: "quartet"),
      ]),
  ])
