/** The fast engine: the shim calls Node's OpenSSL directly on the blocks' memory. */
import { constants } from 'node:os'
import { StackError } from '../../../stack/base/errors.ts'
import {
  type CertificateAlert,
  CIPHERS,
  type EngineInfo,
  type EngineMaker,
  type EngineOptions,
  OPENSSL_OPTIONS,
  SUITES,
  type TlsEngine,
} from './engine.ts'
import {
  STATUS_CONSUMED,
  STATUS_MORE,
  STATUS_PENDING,
  STATUS_WORDS,
  type TlsHandle,
  type TlsShim,
} from './shim-calls.ts'

const { EAGAIN, EPIPE } = constants.errno
/** The `X509_V_ERR` number that makes OpenSSL send each alert. */
const VERIFY_ERRORS: Readonly<Record<CertificateAlert, number>> = {
  certificate_expired: 10,
  unknown_ca: 20,
  certificate_revoked: 23,
  bad_certificate: 28,
}
/** Calls of `encrypt` per key. Each makes at most five records, and RFC 8446 §5.5 allows 2^24.5. */
const CALLS_PER_KEY = 2 ** 22

const status = new Int32Array(STATUS_WORDS)

export function shimEngine(shim: TlsShim): EngineMaker {
  return own => {
    const [key, chain] = [Buffer.from(own?.key ?? ''), Buffer.from(own?.chain ?? '')]
    const context = shim.tlsContext(key, chain, SUITES, CIPHERS, OPENSSL_OPTIONS)
    key.fill(0)
    if (typeof context === 'string') throw new Error(context)
    return options => new ShimEngine(shim, context, options)
  }
}

class ShimEngine implements TlsEngine {
  state: TlsEngine['state'] = 'handshake'
  consumed = 0
  hasMore = false
  private readonly shim: TlsShim
  private readonly session: TlsHandle
  private readonly verify: (chain: Uint8Array[]) => number
  private hasOutput = false
  private callsLeft = CALLS_PER_KEY

  constructor(shim: TlsShim, context: TlsHandle, options: EngineOptions) {
    const protocols = Buffer.concat(
      options.protocols.flatMap(name => [Buffer.of(Buffer.byteLength(name)), Buffer.from(name)]),
    )
    const { isServer, needsCertificate, serverName } = options
    const session = shim.tlsOpen(context, +isServer, +needsCertificate, protocols, serverName)
    if (typeof session === 'number')
      throw new StackError('ERR_HOST', `OpenSSL cannot begin a connection (errno ${-session})`)
    this.shim = shim
    this.session = session
    this.verify = chain => {
      const alert = options.verify(chain)
      return alert === null ? 0 : VERIFY_ERRORS[alert]
    }
  }

  handshake(input: Uint8Array, start: number, end: number): void {
    const result = this.shim.tlsHandshake(this.session, input, start, end, this.verify, status)
    this.consumed = status[STATUS_CONSUMED]!
    this.hasOutput = status[STATUS_PENDING]! > 0
    if (result !== -EAGAIN) this.state = result === 0 ? 'open' : 'failed'
  }

  decrypt(
    input: Uint8Array,
    start: number,
    end: number,
    output: Uint8Array,
    at: number,
    limit: number,
  ): number {
    const result = this.shim.tlsDecrypt(this.session, input, start, end, output, at, limit, status)
    this.consumed = status[STATUS_CONSUMED]!
    this.hasOutput = status[STATUS_PENDING]! > 0
    this.hasMore = status[STATUS_MORE] === 1
    if (result >= 0) return result
    if (result !== -EAGAIN) this.state = result === -EPIPE ? 'ended' : 'failed'
    return 0
  }

  encrypt(
    input: Uint8Array,
    start: number,
    end: number,
    output: Uint8Array,
    at: number,
    limit: number,
  ): number {
    if (--this.callsLeft === 0) {
      this.callsLeft = CALLS_PER_KEY
      this.shim.tlsKeyUpdate(this.session)
    }
    const result = this.shim.tlsEncrypt(this.session, input, start, end, output, at, limit, status)
    this.hasOutput = status[STATUS_PENDING]! > 0
    if (result >= 0) return result
    this.state = 'failed'
    return 0
  }

  shutdown(): void {
    this.hasOutput = this.shim.tlsShutdown(this.session) === 0
  }

  takeOutput(): Uint8Array | null {
    if (!this.hasOutput) return null
    this.hasOutput = false
    return this.shim.tlsOutput(this.session)
  }

  info(): EngineInfo {
    const [version = '', cipher = '', reason = '', protocol] = this.shim.tlsFacts(this.session).split('\n')
    return { version, cipher, reason, protocol: protocol || null }
  }

  free(): void {
    this.shim.tlsFree(this.session)
  }
}
