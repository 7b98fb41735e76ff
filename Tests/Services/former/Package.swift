// swift-tools-version: 6.0
import PackageDescription

// A service as it was written against version 0.1.0.
let package = Package(
  name: "former", dependencies: [.package(path: "../quartet")],
  targets: [
    .executableTarget(
      name: "former",
      dependencies: [
        .product(name: "QuartetClient", package: "quartet"), .product(name: "QuartetEncounters", package: "quartet"),
        .product(name: "QuartetTesting", package: "quartet"),
      ])
  ])
