/** The interface between the module `tls` and OpenSSL. All calls are synchronous, so TLS works in virtual time. */
import { constants } from 'node:crypto'
import type { CertifiedKey } from '../credentials.ts'

/** Largest plain text of one record, in bytes (RFC 8446 §5.1). */
export const RECORD_BYTES = 16_384
/** Most bytes that encryption adds to a record: header, nonce (TLS 1.2) or content type (1.3), and tag. */
export const RECORD_OVERHEAD_BYTES = 29

/** Cipher suites of TLS 1.3, the preferred one first. */
export const SUITES = 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256'
/** Ciphers of TLS 1.2: only those with forward secrecy and authenticated encryption (RFC 9325 §4.2). */
export const CIPHERS = 'ECDHE+AESGCM:ECDHE+CHACHA20'
/** A resumed session shows no certificates, so it could outlive their revocation. */
export const OPENSSL_OPTIONS = constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_NO_TICKET

/** The reason for refusing a chain, named after the alert that the peer gets (RFC 8446 §6.2). */
export type CertificateAlert =
  'bad_certificate' | 'certificate_expired' | 'certificate_revoked' | 'unknown_ca'

export interface EngineOptions {
  readonly isServer: boolean
  readonly needsCertificate: boolean
  readonly protocols: readonly string[]
  /** DNS name that a client sends (SNI); empty for none. */
  readonly serverName: string
  /**
   * Checks the peer's chain, if it shows one. The peer has proved that it holds the key only once the state is `open`.
   * @returns null to accept
   */
  verify(chain: readonly Uint8Array[]): CertificateAlert | null
}

export interface EngineInfo {
  readonly version: string
  readonly cipher: string
  readonly protocol: string | null
  /** OpenSSL's words for the failure, if the state is `failed`. */
  readonly reason: string
}

/** One end of one TLS connection. */
export interface TlsEngine {
  /** `ended`: the peer has sent close_notify. This side may still send. */
  readonly state: 'handshake' | 'open' | 'ended' | 'failed'
  /** Bytes of input that the last {@link handshake} or {@link decrypt} consumed. */
  readonly consumed: number
  /** Whether {@link decrypt} may have more to report without new input. */
  readonly hasMore: boolean
  /** Continues the handshake. A client begins with empty input. */
  handshake(input: Uint8Array, start: number, end: number): void
  /** @returns bytes of plain text written to `output` */
  decrypt(
    input: Uint8Array,
    start: number,
    end: number,
    output: Uint8Array,
    at: number,
    limit: number,
  ): number
  /** Consumes all input. @returns bytes written to `output`; the rest follows by {@link takeOutput} */
  encrypt(
    input: Uint8Array,
    start: number,
    end: number,
    output: Uint8Array,
    at: number,
    limit: number,
  ): number
  /** Produces close_notify. */
  shutdown(): void
  /** Returns the other bytes for the peer, such as handshake messages and alerts; null if there are none. */
  takeOutput(): Uint8Array | null
  info(): EngineInfo
  free(): void
}

/**
 * Loads a key, and returns the function that opens connections with it.
 * @throws Error with OpenSSL's reason if the key or the chain is unusable
 */
export type EngineMaker = (own: CertifiedKey | null) => (options: EngineOptions) => TlsEngine
