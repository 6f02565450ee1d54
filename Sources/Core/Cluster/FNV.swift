/// FNV-1a in 32 or 64 bits: a hash that is the same in every process, unlike `Hasher`. It does not resist forgery.
@inlinable
package func fnv1a<Hash: FixedWidthInteger & UnsignedInteger>(
  _ bytes: some Sequence<UInt8>, as: Hash.Type = UInt64.self
) -> Hash {
  let (basis, prime): (UInt64, UInt64) =
    Hash.bitWidth == 32 ? (0x811c_9dc5, 0x100_0193) : (0xcbf2_9ce4_8422_2325, 0x100_0000_01b3)
  return Hash(truncatingIfNeeded: bytes.reduce(basis) { ($0 ^ UInt64($1)) &* prime })
}
