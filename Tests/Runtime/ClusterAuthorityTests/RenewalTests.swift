import ClusterAuthority
import Foundation
import Testing

@Suite("Certificates for keys that were made elsewhere")
struct RenewalTests {
  @Test("a new address replaces a worker's, and is added to a manager's and to that of Postgres")
  func newAddress() throws {
    let authority = try Authority.create(cluster: "shop")
    let worker = PeerIdentity.worker(cluster: "shop", id: PeerIdentity.firstWorkerID, name: "w")
    let certificates = try [
      authority.certify(
        worker, publicKeyPEM: KeyPair().publicKeyPEM, address: "10.0.0.1", validity: .days(1)),
      authority.issueManager(name: "a", id: 1, addresses: ["10.0.0.1"]).certificatePEM,
      authority.issuePostgres(node: "a", addresses: ["10.0.0.1"]).certificatePEM,
    ].map { try authority.renew($0, validity: .days(1), address: "10.0.0.2") }
    let details = try certificates.map { try CertificateDetails(pem: $0) }
    #expect(details.map { $0.covers(address: "10.0.0.2") } == [true, true, true])
    #expect(details.map { $0.covers(address: "10.0.0.1") } == [false, true, true])
    #expect(try PeerIdentity(certificatePEM: certificates[0]) == worker)
    #expect(PostgresIdentity(certificatePEM: certificates[2]) != nil)
  }

  @Test("a renewed certificate keeps its identity and key, and only its own authority renews it")
  func renewal() throws {
    let authority = try Authority.create(cluster: "shop")
    let key = KeyPair()
    let identity = PeerIdentity.worker(cluster: "shop", id: PeerIdentity.firstWorkerID, name: "w")
    let old = try authority.certify(
      identity, publicKeyPEM: key.publicKeyPEM, address: "10.0.0.9", validity: .seconds(-5))
    let renewed = Credentials(
      authorityPEM: try authority.certificatePEM,
      certificatePEM: try authority.renew(old, validity: .days(1)),
      keyPEM: key.keyPEM)
    #expect(try renewed.identity == identity)
    #expect(renewed.misfit() == nil && renewed.expiry() == nil)
    #expect(try CertificateDetails(pem: old).key == fingerprint(ofPublicKey: key.publicKeyPEM))
    #expect(throws: AuthorityError.foreignAuthority) {
      try Authority.create(cluster: "shop").renew(old, validity: .days(1))
    }
    #expect(throws: AuthorityError.foreignAuthority) {
      try authority.renew(authority.certificatePEM, validity: .days(1))
    }
  }

  @Test("it is due between half and two thirds of its life, and when the lifetime is shortened")
  func due() throws {
    let own = try Authority.create(cluster: "shop").issueManager(
      name: "a", id: 1, addresses: [], validity: .days(100))
    let details = try CertificateDetails(pem: own.certificatePEM)
    #expect(
      [0, 49, 66].map { details.isDue(lifetime: .days(100), at: Date() + $0 * 86_400) } == [
        false, false, true,
      ])
    #expect(details.isDue(lifetime: .days(10)) && !details.isRunningOut(lifetime: .days(10)))
    #expect(details.isRunningOut(lifetime: .days(100), at: Date() + 200 * 86_400))
  }

  @Test("an operator's certificate ends with the authority")
  func lastingKey() throws {
    let own = try Authority.create(cluster: "shop").issueOperator(name: "ana")
    #expect(
      try CertificateDetails(pem: own.certificatePEM).expiry
        == CertificateDetails(pem: own.authorityPEM).expiry)
  }

  @Test("only an operator's certificate from a token or with a role needs a record")
  func records() throws {
    let authority = try Authority.create(cluster: "shop")
    let certificates = [
      try authority.issueOperator(name: "ana").certificatePEM,
      try authority.issueOperator(name: "ana", needsRecord: true).certificatePEM,
      try authority.certify(
        .operator(cluster: "shop", name: "ana"), publicKeyPEM: KeyPair().publicKeyPEM, address: nil,
        validity: .days(1)),
    ]
    #expect(try certificates.map { try CertificateDetails(pem: $0).needsRecord } == [false, true, true])
  }

  @Test("a worker's identity cannot have a manager's number")
  func number() {
    #expect(throws: AuthorityError.self) { try PeerIdentity(uri: "tercet://shop/worker/1/w") }
  }
}
