/** The shim's calls into Node's OpenSSL. `native-shims/tls.c` describes each of them. */

import { tryShim } from '../../../stack/host/shim.ts'

/** An `SSL_CTX` or an `SSL`, freed by the garbage collector. */
export type TlsHandle = object

/** Index in the status array: bytes of input that the call consumed. */
export const STATUS_CONSUMED = 0
/** Index in the status array: bytes that wait for `tlsOutput`. */
export const STATUS_PENDING = 1
/** Index in the status array: 1 if `tlsDecrypt` may have more to report without new input. */
export const STATUS_MORE = 2
export const STATUS_WORDS = 3

type Transform = (
  session: TlsHandle,
  input: Uint8Array,
  start: number,
  end: number,
  output: Uint8Array,
  at: number,
  limit: number,
  status: Int32Array,
) => number

export interface TlsShim {
  tlsStart(): number
  tlsContext(
    key: Uint8Array,
    chain: Uint8Array,
    suites: string,
    ciphers: string,
    options: number,
  ): TlsHandle | string
  tlsOpen(
    context: TlsHandle,
    isServer: number,
    needsCertificate: number,
    protocols: Uint8Array,
    name: string,
  ): TlsHandle | number
  tlsHandshake(
    session: TlsHandle,
    input: Uint8Array,
    start: number,
    end: number,
    verify: (chain: Uint8Array[]) => number,
    status: Int32Array,
  ): number
  readonly tlsDecrypt: Transform
  readonly tlsEncrypt: Transform
  tlsShutdown(session: TlsHandle): number
  tlsKeyUpdate(session: TlsHandle): number
  tlsOutput(session: TlsHandle): Uint8Array
  tlsFacts(session: TlsHandle): string
  tlsFree(session: TlsHandle): number
}

/** @returns null if there is no shim, or if this Node does not export OpenSSL 3 */
export function tryTlsShim(): TlsShim | null {
  const shim = tryShim() as Partial<TlsShim> | null
  return shim?.tlsStart?.() === 0 ? (shim as TlsShim) : null
}
