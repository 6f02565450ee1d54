// swift-tools-version: 6.2
import PackageDescription

let strict: [SwiftSetting] = [
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("MemberImportVisibility"),
  .enableUpcomingFeature("InternalImportsByDefault"),
]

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

/// The directories under Sources and their modules. Sources/README.md describes them.
let layers = [
  "Programs": ["tercet", "tercetd", "tercet-sim"],
  "Simulator": ["Simulation", "StoreSimulation", "LabRunner"],
  "Interfaces": [
    "APIDocuments", "APITransport", "APIClient", "ServerSupport", "OperatorServer", "ZoneEndpoint",
    "SwarmAPI", "StackFile", "YAMLReader", "Monitoring", "MonitoringLabels", "Dashboard",
  ],
  "Runtime": ["ManagerRuntime", "Peers", "LogStore", "ClusterAuthority"],
  "Drivers": [
    "DockerEngine", "PostgresServer", "VarnishCache", "LoadBalancer", "NodeNetwork", "LegoClient",
    "VolumeStore",
  ],
  "Core": [
    "Manager", "Reconciler", "Control", "Cluster", "StackSpecification", "Cron", "TextTemplates",
    "BanExpressions", "Spelling", "Raft", "WireFormat",
  ],
  "System": [
    "Support", "Guards", "StandardStreams", "ImageFingerprint", "CSQLite", "CPostgres", "CMalloc", "CProcess",
    "CMount",
    "CLab", "CFiles",
  ],
]

func layer(of module: String) -> String { layers.first { $0.value.contains(module) }!.key }

func directory(of module: String) -> String { "Sources/\(layer(of: module))/\(module)" }

func module(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
  .target(name: name, dependencies: dependencies, path: directory(of: name), swiftSettings: strict)
}

func library(_ name: String, pkgConfig: String? = nil, debian: String? = nil) -> Target {
  .systemLibrary(
    name: name, path: directory(of: name), pkgConfig: pkgConfig, providers: debian.map { [.apt([$0])] })
}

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

func program(
  _ name: String, _ dependencies: [Target.Dependency], path: String? = nil, linking: [LinkerSetting] = []
) -> Target {
  .executableTarget(
    name: name, dependencies: dependencies, path: path ?? directory(of: name), swiftSettings: strict,
    linkerSettings: linking)
}

/// The tests of a module, in the directory of its layer.
func tests(_ module: String, _ dependencies: [Target.Dependency] = [], in group: String? = nil) -> Target {
  testTarget(module + "Tests", [.byName(name: module)] + dependencies, in: group ?? layer(of: module))
}

func testTarget(_ name: String, _ dependencies: [Target.Dependency], in group: String, exclude: [String] = [])
  -> Target
{
  .testTarget(
    name: name, dependencies: dependencies + ["Repository"], path: "Tests/\(group)/\(name)", exclude: exclude,
    swiftSettings: strict)
}

func testSupport(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target {
  .target(name: name, dependencies: dependencies, path: "Tests/Support/\(name)", swiftSettings: strict)
}

let package = Package(
  name: "tercet",
  products: [
    .library(name: "Raft", targets: ["Raft"]),
    .executable(name: "tercet", targets: ["tercet"]),
    .executable(name: "tercetd", targets: ["tercetd"]),
    .executable(name: "tercet-sim", targets: ["tercet-sim"]),
  ],
  traits: [
    .trait(
      name: "PlantedBugs",
      description: "Has no effect. To test the simulator with planted bugs, run `Tests/run planted`.")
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
  targets: [
    library("CSQLite", pkgConfig: "sqlite3", debian: "libsqlite3-dev"),
    library("CPostgres", pkgConfig: "libpq", debian: "libpq-dev"),
    library("CMalloc"),
    library("CProcess"),
    library("CMount"),
    library("CLab", pkgConfig: "libcurl", debian: "libcurl4-openssl-dev"),
    .target(name: "CFiles", dependencies: [], path: directory(of: "CFiles")),
    // Pure: no IO, no clock, no `async`, no Foundation; checked by `PurityTests`.
    module("WireFormat", []),
    module("Raft", ["WireFormat"]),
    module("Cron", ["WireFormat"]),
    module("TextTemplates", []),
    module("BanExpressions", []),
    module("Spelling", []),
    module("StackSpecification", ["Cron", "Raft", "WireFormat"]),
    module(
      "Cluster",
      ["StackSpecification", "Cron", "TextTemplates", "BanExpressions", "Raft", "WireFormat", collections]),
    module("Control", ["Cluster", "Raft"]),
    module("Reconciler", ["Cluster", "Raft"]),
    module("Manager", ["Reconciler", "Control", "Cluster", "Raft", "WireFormat", collections]),
    // Standard output and standard error.
    module("StandardStreams", []),
    // Deadlines, polling, log limits and atomic files, for everything outside the core.
    module("Support", [logging]),
    // The guard processes of databases and ingresses.
    module("Guards", ["Support", subprocess, system, logging]),
    // Shared by the Docker driver and the command, which must get the same result.
    module("ImageFingerprint", ["Support", crypto]),
    // Parsers of configuration and stack files.
    module("YAMLReader", [yams]),
    module("MonitoringLabels", ["Cluster"]),
    module("StackFile", ["Cluster", "Raft", "YAMLReader", "MonitoringLabels", "Spelling", crypto]),
    // Drivers: each carries out its actions and reports what it observes.
    module(
      "DockerEngine",
      [
        "Cluster", "Raft", "Support", "ImageFingerprint", "CMount", crypto, httpClient, nio, nioPosix,
        nioHTTP1,
        nioFoundation, logging,
      ]),
    module(
      "PostgresServer",
      ["Cluster", "Raft", "Support", "Guards", "CPostgres", "CProcess", crypto, subprocess, system, logging]),
    module(
      "VarnishCache",
      ["Cluster", "Raft", "Support", nio, nioPosix, crypto, collections, subprocess, system, logging]),
    module("LoadBalancer", ["Cluster", "Raft", "Support", nio, nioPosix, subprocess, system, logging]),
    module(
      "NodeNetwork",
      [
        "Cluster", "Raft", "Support", "Guards", "CMount", crypto, httpClient, nio, nioHTTP1, nioPosix,
        subprocess,
        system,
        logging,
      ]),
    module(
      "LegoClient",
      [
        "Cluster", "Support", x509, crypto, asn1, httpClient, nio, nioHTTP1, nioPosix, nioSSL, subprocess,
        system,
      ]),
    module("VolumeStore", ["Cluster", "Raft", "Support", "CFiles", subprocess, system, logging]),
    // The shell.
    module("LogStore", ["Raft", "WireFormat", "CSQLite"]),
    module("ClusterAuthority", ["Support", x509, crypto, asn1]),
    module(
      "Peers", ["Raft", "Support", "ClusterAuthority", nio, nioPosix, nioSSL, nioTLS, collections, logging]),
    module(
      "ManagerRuntime",
      [
        "Manager", "Control", "Cluster", "Raft", "LogStore", "Peers",
        "ClusterAuthority", crypto, "DockerEngine",
        "PostgresServer", "VolumeStore",
        "VarnishCache", "LoadBalancer", "NodeNetwork", "Support", nio, nioPosix, logging, lifecycle,
      ]),
    // The API. `tercet` needs only the first three; checked by `DependencyTests`.
    module("APIDocuments", ["Cluster", "Raft", nio, nioFoundation]),
    module("APITransport", [nio, nioPosix, nioSSL, asyncAlgorithms]),
    module(
      "APIClient",
      [
        "APIDocuments", "APITransport", "Cluster", "Support", httpClient, nio, nioHTTP1, nioSSL, nioPosix,
        nioFoundation,
        collections, asyncAlgorithms,
      ]),
    module(
      "ServerSupport",
      [
        "APIDocuments", "MonitoringLabels", "Manager", "Control", "Cluster", "Raft", "Support", collections,
        nio,
      ]),
    module(
      "OperatorServer",
      [
        "ServerSupport", "APIDocuments", "APITransport", "Manager", "Cluster", "Raft", "ClusterAuthority",
        "Support", "WireFormat",
        hummingbird, hummingbirdCore, httpTypes, nio, nioPosix, nioSSL, nioTLS, asyncAlgorithms, logging,
        lifecycle,
      ]),
    module(
      "ZoneEndpoint",
      [
        "ServerSupport", "APIDocuments", "APITransport", "Manager", "Cluster", "Raft", "Support", nio,
        nioHTTP1,
        nioPosix, collections, logging, lifecycle,
      ]),
    module(
      "SwarmAPI",
      [
        "APIDocuments", "StackFile", "Manager", "Cluster", "Raft", "DockerEngine", "Support", nio, nioHTTP1,
        nioPosix,
        crypto, collections, logging, lifecycle,
      ]),
    module(
      "Monitoring",
      [
        "APIClient", "APIDocuments", "APITransport", "ServerSupport", "MonitoringLabels", "Manager",
        "Cluster", "Raft",
        "WireFormat", "DockerEngine", "LoadBalancer", "Support", httpClient, nio, nioHTTP1, nioPosix, nioSSL,
        collections,
        logging,
        metrics, tracing, memoryTracing, lifecycle,
      ]),
    .target(
      name: "Dashboard",
      dependencies: ["APIClient", "APIDocuments", "Cluster", "Support", nio, nioHTTP1, nioPosix],
      path: directory(of: "Dashboard"),
      resources: ["index.html", "dashboard.css", "dashboard.js"].map { .embedInCode("Assets/\($0)") },
      swiftSettings: strict),
    // The programs.
    program(
      "tercetd",
      [
        "ManagerRuntime", "ServerSupport", "OperatorServer", "ZoneEndpoint", "ClusterAuthority", "Manager",
        "Control", "Cluster", "Raft", "Peers",
        "LogStore", "DockerEngine", "SwarmAPI", "Monitoring", "MonitoringLabels", "APIClient",
        "PostgresServer", "VarnishCache", "LoadBalancer", "NodeNetwork", "StandardStreams", "CMalloc",
        "LegoClient", "VolumeStore",
        "YAMLReader", "Spelling", "APIDocuments", "Support", nio, nioPosix, nioSSL, arguments, logging,
        lifecycle,
        unixSignals,
        subprocess, system,
      ], linking: selfContained),
    program(
      "tercet",
      [
        "APIDocuments", "APIClient", "StackFile", "ClusterAuthority", "Cluster", "Raft", "StandardStreams",
        "Support", "Dashboard", "ImageFingerprint",
        "YAMLReader", arguments, logging, nio, nioPosix, nioSSL, subprocess, system,
      ], linking: selfContained),
    module("Simulation", ["Spelling", "WireFormat", "Manager", "Control", "Cluster", "Raft", collections]),
    // libcurl and libpq instead of NIO: the simulator with planted bugs is a second build.
    module("LabRunner", ["Simulation", "Cluster", "Raft", "CLab", "CPostgres"]),
    module("StoreSimulation", ["LogStore", "Simulation", "Raft", "CSQLite"]),
    program(
      "tercet-sim",
      [
        "LabRunner", "StoreSimulation", "Simulation", "Manager", "Cluster", "Raft", "WireFormat",
        "StandardStreams", arguments,
      ], linking: selfContained),
    program(
      "benchmarks",
      ["LogStore", "Raft", "Peers", "ClusterAuthority", nio, nioPosix, logging, arguments],
      path: "Tests/Benchmarks"),
    // Tests.
    testSupport("Eventually"),
    testSupport("FreePorts"),
    testSupport("Mutation", ["Raft", nio]),
    testSupport("Repository"),
    testSupport("ReleaseFixtures", ["Repository"]),
    testSupport("ManagerSubject", ["Manager", "Control", "Cluster", "Raft", "WireFormat"]),
    tests("WireFormat"),
    tests("Spelling"),
    tests("Support", ["Guards", "CMalloc", logging], in: "Runtime"),
    tests("LabRunner", ["Simulation", "Raft"]),
    tests("Raft", ["Simulation", "WireFormat"]),
    tests("Cluster", ["Mutation", "Raft", "WireFormat", collections]),
    tests("Control", ["Reconciler", "Cluster", "Raft"]),
    tests("Reconciler", ["ManagerSubject", "Manager", "Control", "Cluster", "Raft", "WireFormat"]),
    tests("Manager", ["ManagerSubject", "Control", "Cluster", "Raft", "WireFormat"]),
    tests("Simulation", ["Manager", "Reconciler", "Control", "Cluster", "Raft", "WireFormat", collections]),
    tests("StackFile", ["Mutation", "WireFormat", "Cluster", "Raft"]),
    tests(
      "Monitoring", ["MonitoringLabels", "APIDocuments", "Cluster", httpClient, nio, nioHTTP1, nioPosix]),
    tests("LogStore", ["StoreSimulation", "Raft", "CSQLite"]),
    tests("StoreSimulation", ["LogStore", "Raft", "CSQLite"]),
    tests("ClusterAuthority", [x509, asn1, subprocess, system]),
    tests("Peers", ["Eventually", "ClusterAuthority", "Raft", nio, nioPosix, nioSSL, logging]),
    tests("DockerEngine", ["Eventually", "Cluster", "Raft", logging, nio]),
    tests(
      "SwarmAPI",
      [
        "Mutation", "Eventually", "APIDocuments", "StackFile", "Manager", "Cluster", "Raft", nio, nioHTTP1,
        logging,
      ]),
    tests("PostgresServer", ["Eventually", "FreePorts", "Cluster", "Raft", logging]),
    tests("VarnishCache", ["Eventually", "FreePorts", "Cluster", "Raft", nio, nioPosix, nioHTTP1, logging]),
    tests("LoadBalancer", ["Eventually", "FreePorts", "Cluster", "Raft", nio, nioPosix, nioHTTP1, logging]),
    tests("LegoClient", ["Eventually", "FreePorts", "Cluster", x509, crypto, asn1]),
    tests("VolumeStore", ["Eventually", "Cluster", "Raft", logging]),
    tests("NodeNetwork", ["Eventually", "Cluster", "Raft", nioPosix, subprocess, system, logging]),
    tests(
      "ManagerRuntime",
      [
        "Eventually", "APIDocuments", "ServerSupport", "Manager", "Cluster", "Raft", "WireFormat", "LogStore",
        "Peers", "ClusterAuthority", "ReleaseFixtures", nioPosix, logging,
      ]),
    // A manager without Raft, for testing API servers and clients.
    testSupport(
      "FakeManager",
      [
        "APIDocuments", "APIClient", "ServerSupport", "OperatorServer", "Manager", "Cluster", "Raft",
        "ClusterAuthority", nio, logging, lifecycle,
      ]),
    testTarget(
      "ManagerAPITests",
      [
        "Eventually", "APIDocuments", "APITransport", "APIClient", "ServerSupport", "OperatorServer",
        "ZoneEndpoint", "Mutation", "FakeManager", "FreePorts", "Cluster", "Manager", "Raft",
        "ClusterAuthority", httpClient, nio, nioFoundation, nioHTTP1, nioPosix, nioSSL, logging, lifecycle,
      ], in: "Interfaces"),
    tests(
      "tercet",
      [
        "Eventually", "FakeManager", "Cluster", "ClusterAuthority", "Manager", "APIDocuments", "APIClient",
        "ServerSupport",
        "OperatorServer", "Raft", "StackFile", "ReleaseFixtures",
        "YAMLReader", subprocess, system, arguments, httpClient, nio, nioHTTP1, nioPosix,
      ]),
    // Links every module that has JSON types or stored types.
    testTarget(
      "JSONKeyTests",
      [
        "tercet", "tercet-sim", "ManagerRuntime", "OperatorServer", "ZoneEndpoint", "SwarmAPI", "Monitoring",
        "Cluster", "WireFormat", arguments,
      ],
      in: "Interfaces", exclude: ["json-keys.txt"]),
    // Runs the program, and is not linked with it.
    testTarget("tercetdTests", ["ClusterAuthority", subprocess, system], in: "Programs"),
    testTarget(
      "Integration", ["Eventually", subprocess, system], in: "System",
      exclude: ["images.py", "purging.py", "swarm-api.yml"]),
  ],
  swiftLanguageModes: [.v6]
)

// `deploy/build` sets the two variables below.

// The quickstart and the tests share a debug build. Only the code that the simulator runs for minutes, and the tests that
// run it, gain more time from the optimizer than it takes.
if Context.environment["TERCET_OPTIMIZE"] == "yes" {
  let optimized = layers["Core"]! + ["Simulation", "StoreSimulation", "LogStore", "RaftTests"]
  let flags = [
    "-O", "-whole-module-optimization", "-disable-batch-mode", "-num-threads", "2", "-enable-default-cmo",
  ]
  for target in package.targets where optimized.contains(target.name) {
    target.swiftSettings = strict + [.unsafeFlags(flags, .when(configuration: .debug))]
  }
  // A release lets the linker drop unused public functions, and optimises for size except on the path of a purge.
  let fast = optimized + layers["Runtime"]! + ["ZoneEndpoint", "ServerSupport", "VarnishCache", "Support"]
  let droppable = ["-Xfrontend", "-internalize-at-link", "-Xfrontend", "-function-sections"]
  // By default other modules cannot inline the core's accessors, and copy a whole value to call one.
  let inlinable = ["-cross-module-optimization", "-Xllvm", "-cmo-function-size-limit=200"]
  for target in package.targets where target.swiftSettings != nil {
    var flags = droppable + (fast.contains(target.name) ? [] : ["-Osize"])
    if layers["Core"]!.contains(target.name) { flags += inlinable }
    target.swiftSettings?.append(.unsafeFlags(flags, .when(configuration: .release)))
  }
}

// SwiftPM builds one product or all, and links all test targets into one program. TERCET_TARGETS=tercet,tercetd or
// TERCET_TARGETS=ControlTests leaves out everything that these do not need.
if let only = Context.environment["TERCET_TARGETS"], !only.isEmpty {
  let programs = [
    "Integration": ["tercet", "tercetd"], "tercetdTests": ["tercetd"],
    "tercetTests": ["tercetd", "tercet-sim"],
  ]
  var needed: Set<String> = []
  var open = only.split(separator: ",").map(String.init) + ["Raft"]
  while let name = open.popLast() {
    guard needed.insert(name).inserted else { continue }
    open += programs[name] ?? []
    for case .byNameItem(let other, _) in package.targets.first(where: { $0.name == name })?.dependencies
      ?? []
    {
      open.append(other)
    }
  }
  package.targets.removeAll { !needed.contains($0.name) }
  package.products.removeAll { !needed.contains($0.name) }
}
