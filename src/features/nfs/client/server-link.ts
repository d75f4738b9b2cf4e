/** The connection to one file server: its programs' ports, and the source ports and user for calls. */

import { sysAuth } from '../../../distributed/rpc/auth.ts'
import { StreamChannel } from '../../../distributed/rpc/channel/stream-channel.ts'
import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { portProblem } from '../../../distributed/rpc/client/privileged-port.ts'
import type { ChannelSource } from '../../../distributed/rpc/index.ts'
import { RpcError } from '../../../distributed/rpc/outcome.ts'
import { rpcbindLookup } from '../../../distributed/rpc/rpcbind/client.ts'
import { isRefusedByGate } from '../../../distributed/rpc/server/gate.ts'
import { delay } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { raceAddresses } from '../../../stack/base/happy-eyeballs.ts'
import { requireTime } from '../../../stack/base/time.ts'
import { forOtherSystems, type SocketHost } from '../../../stack/socket/host.ts'
import { MountV3Client } from '../service/protocol/mount3-types.ts'
import { NfsV3Client } from '../service/protocol/nfs3-types.ts'
import { RetryingCaller, type WaitReason } from './retrying-caller.ts'

const NFS = 100_003
const MOUNT = 100_005
const VERSION = 3
/** Default port of NFS. */
const NFS_PORT = 2_049
const RPCBIND_PORT = 111
/** Timeout for a server's first reply, in ms. Allows for a failover, which takes ten seconds. */
const FIRST_REPLY_MS = 20_000
const RPCBIND_MS = 3_000
const RECORD_BYTES_MAX = 4 * 1024 * 1024
/** Range of privileged source ports. Lower ports are for well-known services. */
const SECURE_PORT_MIN = 600
const SECURE_PORT_MAX = 1_023
const SECURE_PORTS_TRIED = 64
const TIMEOUT_MS = 120_000
const NOBODY = 65_534

/** Options of `Files.connect`. */
export interface FilesOptions {
  /** User and group IDs sent to the server. Default: those of this process. */
  readonly uid?: number
  readonly gid?: number
  /** Supplementary group IDs; at most 16. */
  readonly gids?: readonly number[]
  /** Port of the MOUNT protocol. Needed only if it differs from the NFS port and is not registered with rpcbind. */
  readonly mountPort?: number
  /** Port of rpcbind. Default: 111. */
  readonly rpcbindPort?: number
  /**
   * Whether to call from a privileged port (below 1024), as most servers require. Default: if this process may.
   */
  readonly securePort?: boolean
  /**
   * Whether the server's files may have ACLs. If a server does not show them, `false` permits replacing a file that
   * others than its owner can use. Default: true.
   */
  readonly hasAcls?: boolean
  /** How long a call waits for an unreachable server, in ms. Default: 120,000. */
  readonly patienceMs?: number
  /**
   * Called after two seconds of waiting: `away` if the server does not answer, `busy` if it defers the call, usually
   * because a file is locked. Called with `null` when the wait is over.
   */
  readonly onWaiting?: (reason: WaitReason | null) => void
  /** With `trust`: the name that the server's certificate must contain. Default: the host that is called. */
  readonly serverName?: string
  /** Aborts operations in progress. */
  readonly signal?: AbortSignal
}

export class ServerLink {
  readonly host: SocketHost
  readonly address: string
  /** Whether calls come from a privileged port. */
  isSecure: boolean
  private readonly port: number | null
  readonly options: FilesOptions
  private readonly clients = new Set<RpcClient>()
  private nextPort: number
  private nfs: Promise<RetryingCaller> | null = null

  private constructor(host: SocketHost, address: string, port: number | null, options: FilesOptions) {
    this.host = forOtherSystems(host)
    this.address = address
    this.port = port
    this.options = options
    this.isSecure = options.securePort ?? true
    this.nextPort = SECURE_PORT_MIN + host.runtime.random.below(SECURE_PORT_MAX - SECURE_PORT_MIN)
  }

  /** Connects to the first address at which a file server answers, and stays with it. @throws StackError */
  static open(
    host: SocketHost,
    addresses: readonly string[],
    port: number | null,
    options: FilesOptions,
  ): Promise<ServerLink> {
    if (options.patienceMs !== undefined) requireTime('patienceMs', options.patienceMs, 'ms')
    const discard = (link: ServerLink): void => link.close()
    const attempt = async (address: string, lost: AbortSignal): Promise<ServerLink> => {
      const link = new ServerLink(host, address, port, options)
      lost.addEventListener('abort', () => discard(link))
      await link.caller()
      return link
    }
    const wait = (ms: number): Promise<void> => delay(host.runtime, ms)
    return raceAddresses(addresses, { attempt, discard, wait }, new AbortController().signal)
  }

  /** The server's name, for messages. */
  get name(): string {
    return this.port === null ? this.address : `${this.address} port ${this.port}`
  }

  /** The caller for NFS, connected on first use. @throws RpcError if no server is there */
  caller(): Promise<RetryingCaller> {
    this.nfs ??= this.connect(NFS, this.port).then(
      client => {
        const { patienceMs = TIMEOUT_MS, signal, onWaiting } = this.options
        const { name } = this
        return new RetryingCaller(client, this.host.runtime, { name, patienceMs, signal, onWaiting })
      },
      error => {
        this.nfs = null
        throw error
      },
    )
    return this.nfs
  }

  /** Asks the MOUNT program. */
  async callMount<R>(call: (mount: MountV3Client) => Promise<R>): Promise<R> {
    const { mountPort } = this.options
    if (mountPort !== undefined || this.port === null) return this.callMountAt(mountPort ?? null, call)
    try {
      return await this.callMountAt(this.port, call)
    } catch (error) {
      // Most servers run MOUNT on a separate port.
      if (!(error instanceof RpcError) || error.status !== 'PROG_UNAVAIL') throw error
      return this.callMountAt(null, call)
    }
  }

  private async callMountAt<R>(port: number | null, call: (mount: MountV3Client) => Promise<R>): Promise<R> {
    const client = await this.connect(MOUNT, port)
    try {
      return await call(new MountV3Client(client))
    } finally {
      this.clients.delete(client)
      client.close()
    }
  }

  private async connect(program: number, port: number | null): Promise<RpcClient> {
    for (let times = 1; ; times++) {
      const wasSecure = this.isSecure
      const client = this.client(program, port)
      this.clients.add(client)
      try {
        await client.ready()
        return client
      } catch (error) {
        this.clients.delete(client)
        const problem = wasSecure ? portProblem(error) : null
        if (problem === 'taken' && times < SECURE_PORTS_TRIED) continue
        if (problem === null || this.options.securePort === true) throw this.unreachable(error, program)
        this.isSecure = false
      }
    }
  }

  private client(program: number, port: number | null): RpcClient {
    const { uid = process.getuid?.() ?? NOBODY, gid = process.getgid?.() ?? NOBODY, gids = [] } = this.options
    return RpcClient.over(this.host, this.source(program, port), true, {
      program,
      version: VERSION,
      credentials: sysAuth({ stamp: 0, machineName: 'putnext', uid, gid, gids }),
      timeoutMs: FIRST_REPLY_MS,
      maxMessageBytes: RECORD_BYTES_MAX,
      atMostOnce: true,
    })
  }

  private unreachable(error: unknown, program: number): unknown {
    if (!(error instanceof StackError)) return error
    const subject = program === MOUNT ? 'the MOUNT program' : 'the file server'
    const call = error instanceof RpcError ? error : null
    const denied = call?.outcome === 'answered' ? call.detail : undefined
    const hint =
      error.code === 'ERR_NOT_FOUND' || denied !== undefined || isRefusedByGate(error)
        ? error.hint
        : 'check the address, and that an NFS server runs there; its port can be named'
    // The connection was established, but no valid reply arrived.
    const isUnanswered = call?.outcome === 'unknown'
    const reason = isUnanswered
      ? 'something takes connections there, but answers no calls'
      : (call?.detail ?? error.message)
    const outcome = denied === undefined ? `cannot be reached: ${reason}` : `denied the call: ${denied}`
    return new StackError(error.code, `${subject} at ${this.name} ${outcome}`, {
      cause: error,
      mayHaveRun: false,
      ...(hint === undefined ? {} : { hint }),
    })
  }

  private source(program: number, port: number | null): ChannelSource {
    const { host, address } = this
    return async () => {
      const at = port ?? (await this.find(program))
      const own = this.isSecure ? { localPort: this.securePort() } : {}
      return StreamChannel.connect(
        host,
        { address, port: at, ...own },
        { maxRecordBytes: RECORD_BYTES_MAX },
        { program, version: 3, serverName: this.options.serverName },
      )
    }
  }

  /** Returns a different port for each connection, since the server may still have state for the previous one. */
  private securePort(): number {
    this.nextPort = this.nextPort >= SECURE_PORT_MAX ? SECURE_PORT_MIN : this.nextPort + 1
    return this.nextPort
  }

  private async find(program: number): Promise<number> {
    const { rpcbindPort: port = RPCBIND_PORT } = this.options
    try {
      return await rpcbindLookup(this.host, { address: this.address, port, timeoutMs: RPCBIND_MS })(
        program,
        VERSION,
        'tcp',
      )
    } catch (error) {
      // A server without rpcbind, as ours may be, has both programs at the well-known port.
      if (error instanceof RpcError && error.outcome !== 'answered') return NFS_PORT
      throw error
    }
  }

  /** Closes all connections, ending any pending calls. */
  close(): void {
    for (const client of this.clients) client.close()
    this.clients.clear()
  }
}

export const nfsOf = (caller: RetryingCaller): NfsV3Client => new NfsV3Client(caller)
