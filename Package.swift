// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "tercet",
  products: [
    .library(name: "Raft", targets: ["Raft"]),
    .executable(name: "tercet", targets: ["tercet"]),
    .executable(name: "tercetd", targets: ["tercetd"]),
    .executable(name: "tercet-sim", targets: ["tercet-sim"]),
  ],
  dependencies: [
    // Peers: framed mutual TLS between managers, ten times the message rate of gRPC here.
    .package(url: "https://github.com/apple/swift-nio.git", from: "2.101.2"),
    .package(url: "https://github.com/apple/swift-nio-ssl.git", from: "2.37.6"),
    // The operator API and the zone endpoint.
    .package(url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.28.1"),
    // Requests to Docker's socket, and from `tercet` to the managers.
    .package(url: "https://github.com/swift-server/async-http-client.git", from: "1.37.0"),
    // HTTP methods, statuses and fields shared by server and client.
    .package(url: "https://github.com/apple/swift-http-types.git", from: "1.8.0"),
    // The cluster's certificate authority and the parsing of peer certificates.
    .package(url: "https://github.com/apple/swift-certificates.git", from: "1.21.1"),
    .package(url: "https://github.com/apple/swift-crypto.git", from: "4.5.2"),
    .package(url: "https://github.com/apple/swift-asn1.git", from: "1.7.4"),
    // Command lines with help texts and completions.
    .package(url: "https://github.com/apple/swift-argument-parser.git", from: "1.8.2"),
    // Structured logs.
    .package(url: "https://github.com/apple/swift-log.git", from: "1.16.2"),
    // The instruments and spans of monitoring. Hummingbird needs both anyway.
    .package(url: "https://github.com/apple/swift-metrics.git", from: "2.13.0"),
    .package(url: "https://github.com/apple/swift-distributed-tracing.git", from: "1.7.3"),
    // Queues and ordered containers for the pure core.
    .package(url: "https://github.com/apple/swift-collections.git", from: "1.6.0"),
    // Streams to operators: events merged with a keepalive.
    .package(url: "https://github.com/apple/swift-async-algorithms.git", from: "1.1.4"),
    // Start and clean shutdown of the daemon's services, signals included.
    .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
    // Stack files and the daemon's configuration, with line numbers.
    .package(url: "https://github.com/jpsim/Yams.git", from: "6.2.2"),
    // Postgres' tools (initdb, pg_ctl, pg_basebackup).
    .package(url: "https://github.com/swiftlang/swift-subprocess.git", from: "1.0.2"),
    .package(url: "https://github.com/apple/swift-system.git", from: "1.8.1"),
  ],
  swiftLanguageModes: [.v6]
)

let collections: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let nio: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioSSL: Target.Dependency = .product(name: "NIOSSL", package: "swift-nio-ssl")
let httpClient: Target.Dependency = .product(name: "AsyncHTTPClient", package: "async-http-client")
let subprocess: Target.Dependency = .product(name: "Subprocess", package: "swift-subprocess")
let system: Target.Dependency = .product(name: "SystemPackage", package: "swift-system")
let yams: Target.Dependency = .product(name: "Yams", package: "Yams")
let arguments: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")
let nioFoundation: Target.Dependency = .product(name: "NIOFoundationCompat", package: "swift-nio")
let nioTLS: Target.Dependency = .product(name: "NIOTLS", package: "swift-nio")
let hummingbird: Target.Dependency = .product(name: "Hummingbird", package: "hummingbird")
let hummingbirdCore: Target.Dependency = .product(name: "HummingbirdCore", package: "hummingbird")
let httpTypes: Target.Dependency = .product(name: "HTTPTypes", package: "swift-http-types")
let x509: Target.Dependency = .product(name: "X509", package: "swift-certificates")
let crypto: Target.Dependency = .product(name: "Crypto", package: "swift-crypto")
let asn1: Target.Dependency = .product(name: "SwiftASN1", package: "swift-asn1")
let asyncAlgorithms: Target.Dependency = .product(
  name: "AsyncAlgorithms", package: "swift-async-algorithms")
let lifecycle: Target.Dependency = .product(name: "ServiceLifecycle", package: "swift-service-lifecycle")
let metrics: Target.Dependency = .product(name: "CoreMetrics", package: "swift-metrics")
let tracing: Target.Dependency = .product(name: "Tracing", package: "swift-distributed-tracing")
let memoryTracing: Target.Dependency = .product(name: "InMemoryTracing", package: "swift-distributed-tracing")
let unixSignals: Target.Dependency = .product(name: "UnixSignals", package: "swift-service-lifecycle")

let strict: [SwiftSetting] = [
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("MemberImportVisibility"),
  .enableUpcomingFeature("InternalImportsByDefault"),
]

/// Links the standard libraries statically. That takes less memory than shared libraries with their symbol
/// tables, and the target machine needs no Swift. The linker and the libraries come with every toolchain.
/// `deploy/build` names an object that replaces ICU's data for all languages: see `deploy/locale-data`.
let selfContained: [LinkerSetting] = [
  .unsafeFlags(
    [
      "-static-stdlib", "-use-ld=lld", "-Xlinker", "-z", "-Xlinker", "pack-relative-relocs",
      "-l_FoundationICU", "-l_FoundationCShims", "-l_FoundationCollections", "-lCoreFoundation",
      "-lswiftSynchronization", "-Xlinker", "--no-export-dynamic",
    ] + (Context.environment["TERCET_LOCALE_DATA"].map { [$0] } ?? []), .when(configuration: .release))
]

func module(_ name: String, _ dependencies: [Target.Dependency], exclude: [String] = []) -> Target {
  .target(name: name, dependencies: dependencies, exclude: exclude, swiftSettings: strict)
}

func program(_ name: String, _ dependencies: [Target.Dependency], resources: [Resource]? = nil) -> Target {
  .executableTarget(
    name: name, dependencies: dependencies, resources: resources, swiftSettings: strict,
    linkerSettings: selfContained)
}

func tests(_ name: String, _ dependencies: [Target.Dependency], exclude: [String] = []) -> Target {
  .testTarget(
    name: name, dependencies: dependencies + ["Repository", "TestTraits"], exclude: exclude,
    swiftSettings: strict)
}

@MainActor func add(in directory: String, _ targets: Target...) {
  for target in targets { target.path = "\(directory)/\(target.name)" }
  package.targets += targets
}

@MainActor func modules(in layer: String) -> [String] {
  package.targets.filter { $0.path == "Sources/\(layer)/\($0.name)" }.map(\.name)
}

// Sources/README.md describes the layers and their modules. A target may also import what its dependencies depend on.
add(
  in: "Sources/System",
  .systemLibrary(name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
  .systemLibrary(name: "CPostgres", pkgConfig: "libpq", providers: [.apt(["libpq-dev"])]),
  .systemLibrary(name: "CMalloc"),
  .systemLibrary(name: "CProcess"),
  .systemLibrary(name: "CMount"),
  .systemLibrary(name: "CLab", pkgConfig: "libcurl", providers: [.apt(["libcurl4-openssl-dev"])]),
  .target(name: "CFiles"),
  module("StandardStreams", []),
  module("Support", [logging]),
  module("ProgramRunner", ["Support", subprocess, system]),
  module("Guards", ["ProgramRunner", "CProcess"]),
  module("ImageFingerprint", ["Support", crypto]))
add(
  in: "Sources/Core",
  // Pure: no IO, no clock, no `async`, no Foundation; checked by `PurityTests`.
  module("WireFormat", []),
  module("Quantities", []),
  module("Timing", ["Quantities", "WireFormat"]),
  module("Raft", ["Timing"], exclude: ["README.md"]),
  module("Cron", ["Timing"]),
  module("TextTemplates", []),
  module("BanExpressions", []),
  module("Spelling", []),
  module("StackSpecification", ["Cron", "Timing"]),
  module("Cluster", ["StackSpecification", "Raft", "TextTemplates", "BanExpressions", collections]),
  module("Control", ["Cluster"]),
  module("Reconciler", ["Cluster"]),
  module("Manager", ["Reconciler", "Control"]))
add(
  in: "Sources/Drivers",
  module(
    "DockerEngine",
    [
      "Cluster", "ImageFingerprint", "ProgramRunner", "CMount", httpClient, nio, nioPosix, nioHTTP1,
      nioFoundation,
    ]),
  module("PostgresServer", ["Cluster", "Guards", "CPostgres", crypto]),
  module("VarnishCache", ["Cluster", "ProgramRunner", nio, nioPosix, crypto], exclude: ["README.md"]),
  module(
    "LoadBalancer", ["Cluster", "ProgramRunner", nio, nioPosix, crypto], exclude: ["Rendering/README.md"]),
  module("NodeNetwork", ["Cluster", "Guards", "CMount", crypto, httpClient, nio, nioHTTP1, nioPosix]),
  module(
    "LegoClient",
    ["Cluster", "ProgramRunner", x509, crypto, asn1, httpClient, nio, nioHTTP1, nioPosix, nioSSL]),
  module("VolumeStore", ["Cluster", "ProgramRunner", "CFiles"]),
  module("SharedMounts", ["Cluster", "Guards", "CMount", crypto, nio, nioPosix, nioSSL]))
add(
  in: "Sources/Runtime",
  module("LogStore", ["Raft", "CSQLite"]),
  module("ClusterAuthority", ["Support", x509, crypto, asn1]),
  module("Peers", ["Raft", "ClusterAuthority", nio, nioPosix, nioSSL, nioTLS, collections]),
  module(
    "ManagerRuntime",
    [
      "Manager", "LogStore", "Peers", "DockerEngine", "PostgresServer", "VolumeStore", "VarnishCache",
      "LoadBalancer", "NodeNetwork", "SharedMounts", lifecycle,
    ]))
add(
  in: "Sources/Interfaces",
  module("YAMLReader", ["Quantities", yams]),
  module("MonitoringLabels", ["Cluster"]),
  module("StackFile", ["YAMLReader", "MonitoringLabels", "APIDocuments", "Spelling", crypto]),
  module("APIDocuments", ["Cluster"]),
  module("APITransport", [nio, nioPosix, nioSSL, asyncAlgorithms]),
  module("APIClient", ["APIDocuments", "APITransport", "Support", httpClient, nioHTTP1]),
  // Without NIO, because the simulator checks its status.
  module("ServerSupport", ["APIDocuments", "MonitoringLabels", "Manager", "Support"]),
  module(
    "OperatorServer",
    [
      "ServerSupport", "APITransport", "ClusterAuthority", hummingbird, hummingbirdCore, httpTypes, nioTLS,
      lifecycle,
    ]),
  module("ZoneEndpoint", ["ServerSupport", "APITransport", nioHTTP1, lifecycle]),
  module("SwarmAPI", ["APIDocuments", "StackFile", "Manager", "DockerEngine", lifecycle]),
  module(
    "Monitoring",
    [
      "APIClient", "ServerSupport", "DockerEngine", "LoadBalancer", metrics, tracing, memoryTracing,
      lifecycle,
    ]),
  .target(
    name: "Dashboard", dependencies: ["APIClient"],
    resources: ["index.html", "dashboard.css", "dashboard.js"].map { .embedInCode("Assets/\($0)") },
    swiftSettings: strict))
add(
  in: "Sources/Simulator",
  module("Simulation", ["Spelling", "ServerSupport"]),
  // libcurl and libpq instead of NIO, so that the simulator builds quickly.
  module("LabRunner", ["Simulation", "CLab", "CPostgres"]),
  module("StoreSimulation", ["LogStore", "Simulation"]))
add(
  in: "Sources/Programs",
  program(
    "tercetd",
    [
      "ManagerRuntime", "OperatorServer", "ZoneEndpoint", "SwarmAPI", "Monitoring", "StandardStreams",
      "CMalloc", "LegoClient", arguments, unixSignals,
    ]),
  program(
    "tercet",
    [
      "StackFile", "ClusterAuthority", "StandardStreams", "Dashboard", "ImageFingerprint", "ProgramRunner",
      arguments,
    ],
    resources: ["common", "facts", "ports", "packages", "joining", "cleaning"].map {
      .embedInCode("Machines/Scripts/\($0).sh")
    }),
  program("tercet-sim", ["LabRunner", "StoreSimulation", "StandardStreams", arguments]))
add(
  in: "Tests/Support",
  module("Eventually", []),
  module("FreePorts", []),
  module("Mutation", ["Raft", nio]),
  module("Repository", []),
  module("ReleaseFixtures", ["Repository"]),
  module("ManagerSubject", ["Manager"]),
  module("FakeManager", ["APIClient", "OperatorServer"]),
  module("TestTraits", []))
add(
  in: "Tests/Core",
  tests("WireFormatTests", ["WireFormat"]),
  tests("QuantitiesTests", ["Quantities", "Timing"]),
  tests("SpellingTests", ["Spelling"]),
  tests("RaftTests", ["Raft", "Simulation"]),
  tests("ClusterTests", ["Cluster", "Mutation"]),
  tests("ControlTests", ["Control", "Reconciler"]),
  tests("ReconcilerTests", ["Reconciler", "ManagerSubject"]),
  tests("ManagerTests", ["Manager", "ManagerSubject"]))
add(
  in: "Tests/Drivers",
  tests("DockerEngineTests", ["DockerEngine", "Eventually"]),
  tests("PostgresServerTests", ["PostgresServer", "Eventually", "FreePorts"]),
  tests("VarnishCacheTests", ["VarnishCache", "Eventually", "FreePorts", nioHTTP1]),
  tests(
    "LoadBalancerTests", ["LoadBalancer", "Eventually", "FreePorts", nioHTTP1, nioSSL],
    exclude: ["Rendering/example.cfg"]),
  tests("LegoClientTests", ["LegoClient", "Eventually", "FreePorts"]),
  tests("VolumeStoreTests", ["VolumeStore", "Eventually"]),
  tests("SharedMountsTests", ["SharedMounts", "Eventually", "FreePorts"]),
  tests("NodeNetworkTests", ["NodeNetwork", "Eventually"]))
add(
  in: "Tests/Runtime",
  tests("SupportTests", ["Support", "Guards", "CMalloc"]),
  tests("LogStoreTests", ["LogStore", "StoreSimulation"]),
  tests("ClusterAuthorityTests", ["ClusterAuthority", subprocess, system]),
  tests("PeersTests", ["Peers", "Eventually"]),
  tests(
    "ManagerRuntimeTests", ["ManagerRuntime", "Eventually", "FreePorts", "ServerSupport", "ReleaseFixtures"]))
add(
  in: "Tests/Interfaces",
  tests("StackFileTests", ["StackFile", "Mutation"]),
  tests("MonitoringTests", ["Monitoring"]),
  tests("SwarmAPITests", ["SwarmAPI", "Mutation", "Eventually"]),
  tests("ManagerAPITests", ["Eventually", "ZoneEndpoint", "Mutation", "FakeManager", "FreePorts"]),
  // Links every module that has JSON types or stored types.
  tests(
    "JSONKeyTests",
    ["tercet", "tercet-sim", "ManagerRuntime", "OperatorServer", "ZoneEndpoint", "SwarmAPI", "Monitoring"],
    exclude: ["json-keys.txt"]))
add(
  in: "Tests/Simulator",
  tests("LabRunnerTests", ["LabRunner"]),
  tests("SimulationTests", ["Simulation"]),
  tests("StoreSimulationTests", ["StoreSimulation"]))
add(
  in: "Tests/Programs",
  tests("tercetTests", ["tercet", "Eventually", "FakeManager", "ReleaseFixtures"]),
  // Runs the program, and is not linked with it.
  tests("tercetdTests", ["ClusterAuthority", subprocess, system]))
package.targets.append(
  .executableTarget(
    name: "benchmarks", dependencies: ["LogStore", "Peers", arguments], path: "deploy/bench/swift",
    swiftSettings: strict))

// SwiftPM recompiles a target only when a direct dependency's module has changed. A target that uses a type through
// an unchanged module would keep that type's old layout, and crash. So all our libraries that it reaches become direct.
@MainActor func libraries(below target: Target) -> [Target] {
  target.dependencies.compactMap { dependency in
    guard case .byNameItem(let name, _) = dependency else { return nil }
    return package.targets.first { $0.name == name && [.regular, .executable].contains($0.type) }
  }
}

for target in package.targets {
  var reached = libraries(below: target)
  var next = 0
  while next < reached.count {
    for library in libraries(below: reached[next]) where !reached.contains(where: { $0 === library }) {
      reached.append(library)
      target.dependencies.append(.byName(name: library.name))
    }
    next += 1
  }
}

// `deploy/build` sets the variables below.

// The quickstart and the tests share a debug build. Only the code that the simulator runs for minutes, and the tests that
// run it, gain more time from the optimizer than it takes.
if Context.environment["TERCET_OPTIMIZE"] == "yes" {
  let optimized = modules(in: "Core") + ["Simulation", "StoreSimulation", "LogStore", "RaftTests"]
  let flags = ["-O", "-enable-default-cmo"]
  for target in package.targets where optimized.contains(target.name) {
    target.swiftSettings = strict + [.unsafeFlags(flags, .when(configuration: .debug))]
  }
  // A release lets the linker drop unused public functions, and optimises for size except on the path of a purge.
  let fast =
    optimized + modules(in: "Runtime") + ["ZoneEndpoint", "ServerSupport", "VarnishCache", "Support"]
  let droppable = ["-Xfrontend", "-internalize-at-link", "-Xfrontend", "-function-sections"]
  // By default other modules cannot inline the core's accessors, and copy a whole value to call one. WireFormat marks
  // its inlinable functions itself: the others would be compiled again for every stored type.
  let inlinable = ["-cross-module-optimization", "-Xllvm", "-cmo-function-size-limit=200"]
  for target in package.targets where target.swiftSettings != nil {
    var flags = droppable + (fast.contains(target.name) ? [] : ["-Osize"])
    if modules(in: "Core").contains(target.name), target.name != "WireFormat" { flags += inlinable }
    target.swiftSettings?.append(.unsafeFlags(flags, .when(configuration: .release)))
  }
}

// `deploy/build` makes no index, but SwiftPM generates the test program's entry point from that of the tests.
if let store = Context.environment["TERCET_TEST_INDEX"] {
  for target in package.targets where target.isTest {
    target.swiftSettings?.append(.unsafeFlags(["-index-store-path", store, "-index-ignore-system-modules"]))
  }
}

// SwiftPM builds one product or all, and links all test targets into one program. TERCET_TARGETS=tercet,tercetd or
// TERCET_TARGETS=ControlTests leaves out everything that these do not need.
if let only = Context.environment["TERCET_TARGETS"], !only.isEmpty {
  let programs = [
    "SharedMountsTests": ["tercetd"], "tercetdTests": ["tercetd"], "tercetTests": ["tercetd", "tercet-sim"],
  ]
  var needed: Set<String> = []
  var open = only.split(separator: ",").map(String.init) + ["Raft"]
  while let name = open.popLast() {
    guard needed.insert(name).inserted else { continue }
    open += programs[name] ?? []
    let dependencies = package.targets.first { $0.name == name }?.dependencies ?? []
    for case .byNameItem(let other, _) in dependencies { open.append(other) }
  }
  package.targets.removeAll { !needed.contains($0.name) }
  package.products.removeAll { !needed.contains($0.name) }
}
