import Cluster
import NodeNetwork
import Testing

@Suite("Errors of the network driver")
struct NetworkErrorTests {
  @Test(
    "a kernel without nftables is named with the remedy",
    arguments: [
      "Unable to initialize Netlink socket: Protocol not supported",
      "Error: Could not process rule: Operation not supported",
      "Error: Could not process rule: No such file or directory",
    ])
  func missingNftables(output: String) {
    let message = NetworkError.programFailed("nft", output: output).namingMissingNftables.description
    #expect(
      message.hasPrefix(
        FailureText("the kernel lacks a part of nftables (\(quoting: output)); run `modprobe -a nf_tables ")
          .encoded))
  }

  @Test("other failures of nft are not blamed on the kernel")
  func otherFailures() {
    let errors: [NetworkError] = [
      .programFailed("nft", output: "Error: Could not process rule: Operation not permitted"),
      .programMissing("nft", package: "nftables"),
    ]
    #expect(errors.map(\.namingMissingNftables) == errors)
  }
}
