package gongji.client;

/** A registered key. Implement it for one that stays in a cryptographic device. Threads share it. */
public interface Signer {
  /** Returns the id under which the region has registered the key. */
  String keyId();

  /** Returns the SM2 signature in DER, with SM3 and the user id 1234567812345678. */
  byte[] sign(byte[] message);
}
