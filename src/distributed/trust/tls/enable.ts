/** Gives a stack its `Trust`. */
import { StackError } from '../../../stack/base/errors.ts'
import { getq, putq, qenable } from '../../../stack/streams/queue.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import {
  type PeerIdentity,
  type Seal,
  type SealOptions,
  setTrust,
  type Trust,
} from '../../../stack/transport/trust.ts'
import { signCalls } from '../audit/call-signer.ts'
import type { CertifiedKey, Credentials } from '../credentials.ts'
import { type AllowRules, ServiceRules } from '../rules.ts'
import type { EngineMaker } from './engine.ts'
import { tlsModule } from './module.ts'
import { nodeEngine } from './node-engine.ts'
import { HandshakePacer } from './pacer.ts'
import { PeerWatch } from './peer-watch.ts'
import {
  makeTlsCounters,
  type SessionSetup,
  type TlsCounters,
  type TlsFault,
  type TlsSession,
} from './session.ts'
import { tryTlsShim } from './shim-calls.ts'
import { shimEngine } from './shim-engine.ts'

/** Shortest time between two log lines about the same kind of fault, in µs. The counters have all of them. */
const LOG_PAUSE_US = 1_000_000

/** Options of {@link enableTrust}. */
export interface TrustOptions {
  /** The callers that each service admits. A service without an entry admits all nodes, people and balancers. */
  readonly allow?: AllowRules | undefined
  /** Recognizes the stack's own identity, which every service then admits. */
  readonly isSelf?: ((peer: PeerIdentity) => boolean) | undefined
  /** The binding to OpenSSL: the native addon (`shim`), or Node's slower `tls`. Default: the addon, if it loads. */
  readonly engine?: 'shim' | 'node' | undefined
}

/**
 * Makes a stack use TLS: from now on its RPC clients and servers, and its services, seal their connections. It turns on
 * mutual TLS and access rules, as the key `trust` does in a node file. To use the files that `putnext ca` issues, pass
 * `readCredentials({ root, certificate, key }, Date.now)`.
 * @throws StackError `ERR_BAD_CONFIG` for a wrong rule or an unusable key; `ERR_SHIM_MISSING`
 * @example
 * This example creates its certificate in memory.
 * ```js
 * import { kernelHost } from 'putnext/kernel'
 * import { RpcClient, RpcServer, rpcHandler } from 'putnext/rpc'
 * import { certifiedKeyOf, enableTrust, HeldCredentials, HostRandom, issueKey, makeRoot } from 'putnext/trust'
 * import { xdrString, xdrVoid } from 'putnext/xdr'
 *
 * const options = { nowMs: Date.now(), random: new HostRandom() }
 * const root = makeRoot('example', options)
 * const own = certifiedKeyOf(issueKey(root, { kind: 'node', name: 'n1' }, options))
 * const host = kernelHost()
 * const credentials = new HeldCredentials({ roots: root.chain, own, wallMs: Date.now })
 * enableTrust(host.runtime, credentials, { allow: { greeter: ['node:n1'] } })
 *
 * const place = { program: 0x20000201, version: 1 }
 * const greet = { ...place, name: 'GREET', procedure: 1, isIdempotent: true, argument: xdrVoid, result: xdrString() }
 * const server = new RpcServer(host, { rule: 'greeter' })
 * const handlers = [rpcHandler(greet, (_, { principal }) => `hello, ${principal.identity.name}`)]
 * server.add({ ...place, name: 'GREETER', handlers })
 * const [{ port }] = await server.listen({ address: '127.0.0.1', port: 0 })
 *
 * const client = await RpcClient.connect(host, { address: '127.0.0.1', port, transport: 'tcp' })
 * console.log(await client.call(greet, undefined))
 * client.close()
 * await server.close()
 * ```
 * Output:
 * ```text
 * hello, n1
 * ```
 */
export function enableTrust(
  runtime: Runtime,
  credentials: Credentials,
  options: TrustOptions = {},
): TlsTrust {
  const trust = new TlsTrust(runtime, credentials, options)
  setTrust(runtime, trust)
  signCalls(runtime, credentials)
  return trust
}

/**
 * The mutual TLS (mTLS) of one stack. It secures connections with the stack's credentials and checks which callers each
 * service admits.
 */
export class TlsTrust implements Trust {
  /** Counters of all TLS connections of the stack. */
  readonly counters: TlsCounters = makeTlsCounters()
  /** The implementation of TLS in use: the native addon's, or that of `node:tls`. */
  readonly engine: 'shim' | 'node'
  /** The stack's own certificate and its trusted roots. */
  readonly credentials: Credentials
  private readonly runtime: Runtime
  private readonly makeEngine: EngineMaker
  private readonly isSelf: TrustOptions['isSelf']
  private readonly pacer: HandshakePacer
  private readonly watch: PeerWatch
  private rules: ServiceRules
  private own: CertifiedKey | null
  private openEngine: SessionSetup['openEngine']
  private readonly loggedAt = new Map<TlsFault, number>()

  /** @internal */
  constructor(runtime: Runtime, credentials: Credentials, { allow = {}, isSelf, engine }: TrustOptions) {
    const shim = engine === 'node' ? null : tryTlsShim()
    if (shim === null && engine === 'shim')
      throw new StackError('ERR_SHIM_MISSING', 'the native addon cannot do TLS here', {
        hint: 'leave out the option "engine"',
      })
    this.runtime = runtime
    this.pacer = new HandshakePacer(runtime)
    this.watch = new PeerWatch(runtime)
    this.credentials = credentials
    this.isSelf = isSelf
    this.rules = new ServiceRules(allow)
    this.engine = shim === null ? 'node' : 'shim'
    this.makeEngine = shim === null ? nodeEngine : shimEngine(shim)
    this.own = credentials.own
    this.openEngine = this.load(this.own)
  }

  /** Replaces the rules, for open connections too. @throws StackError `ERR_BAD_CONFIG`; nothing changes then */
  setRules(allow: AllowRules): void {
    this.rules = new ServiceRules(allow)
  }

  /** Pushes the module `tls` on a TCP connection's stream, which may still be connecting. */
  seal(stream: Stream, options: SealOptions): Seal {
    const { credentials, counters, onFault, pacer } = this
    const { own } = credentials
    if (own === null && options.role === 'server')
      throw new StackError('ERR_BAD_CONFIG', 'a TLS server needs a certificate, and this stack has none', {
        hint: 'set trust.certificate and trust.key, or get them with "putnext node join"',
      })
    if (options.protocols?.some(name => !/^[!-~]{1,255}$/.test(name)))
      throw new StackError(
        'ERR_BAD_ARGUMENT',
        'the name of an application protocol has 1 to 255 printable characters',
      )
    if (own !== this.own) this.openEngine = this.load(own)
    this.own = own
    const setup: SessionSetup = {
      options,
      credentials,
      own,
      openEngine: this.openEngine,
      pacer,
      watch: this.watch,
      counters,
      onFault,
    }
    stream.push(tlsModule, setup)
    const q = stream.top.other.next!.other
    // Bytes that arrived before the push belong to the handshake. They must never pass as the peer's data.
    for (let mp = getq(stream.top); mp !== null; mp = getq(stream.top)) putq(q, mp)
    qenable(q)
    return q.state as TlsSession
  }

  /** Checks a peer against the access rule of a service. @returns null if it may call, or else the error for it */
  refusalOf(service: string, peer: PeerIdentity | null, needsName = false): StackError | null {
    if (peer === null) return this.rules.refusalOf(service, null, needsName)
    const lapse = this.credentials.lapseOf(peer)
    return lapse !== null || this.isSelf?.(peer) === true
      ? lapse
      : this.rules.refusalOf(service, peer, needsName)
  }

  private load(own: CertifiedKey | null): SessionSetup['openEngine'] {
    try {
      return this.makeEngine(own)
    } catch (cause) {
      throw new StackError(
        'ERR_BAD_CONFIG',
        `TLS cannot use this key and certificate: ${(cause as Error).message}`,
        {
          hint: 'both must be PEM, belong together, and have no passphrase',
          cause,
        },
      )
    }
  }

  private readonly onFault = (
    fault: TlsFault,
    error: StackError,
    { connection, isSealed }: TlsSession,
  ): void => {
    this.counters[fault]++
    if (fault !== 'truncated')
      this.runtime.watcher?.mark({
        kind: 'trust',
        text: `breaks off the ${isSealed ? 'connection' : 'handshake'} with ${connection.remote.address}: ${error.message}`,
      })
    const now = this.runtime.clock.now()
    // Peers that stop, and checks of whether a port is open, are too common for the log.
    if (fault === 'truncated' || fault === 'handshakes-cut-off') return
    if (now < (this.loggedAt.get(fault) ?? Number.NEGATIVE_INFINITY) + LOG_PAUSE_US) return
    this.loggedAt.set(fault, now)
    const { address, port } = connection.remote
    const hint = error.hint === undefined ? '' : `; ${error.hint}`
    this.runtime.event('warn', `tls.${fault}`, `${address} port ${port}: ${error.message}${hint}`)
  }
}
