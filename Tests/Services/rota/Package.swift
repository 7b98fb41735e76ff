// swift-tools-version: 6.2
import PackageDescription

// A small, complete service, from which the client's page takes its examples.
let package = Package(
  name: "rota", dependencies: [.package(path: "../quartet")],
  targets: [
    .executableTarget(
      name: "rota",
      dependencies: [
        .product(name: "QuartetClient", package: "quartet"), .product(name: "QuartetTesting", package: "quartet"),
      ])
  ])
