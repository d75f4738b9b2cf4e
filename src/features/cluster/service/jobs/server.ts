/** A node that accepts jobs: answers authorized clients, and runs its share of the jobs. */

import { within } from '../../../../distributed/base/serial-task.ts'
import type { Member } from '../../../../distributed/cluster/member.ts'
import { RpcServer, type SocketHost } from '../../../../distributed/rpc/index.ts'
import { peerAddress } from '../../../../distributed/rpc/peer-address.ts'
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { delay } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { PeerTooOldError } from '../../../../stack/base/too-old.ts'
import { ALL_HOSTS, CallerGate } from '../../../../stack/socket/caller-gate.ts'
import { forwardedClients, NO_CLIENTS } from '../../../../stack/socket/forwarded.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import { isOwnHost, mayRun } from './access.ts'
import { JobFiles } from './files.ts'
import { hasJobEnded } from './job.ts'
import { JobNode } from './job-node.ts'
import {
  type File,
  type JobCluster,
  jobsV1Service,
  type Order,
  type Request,
  type ResourceOffer,
  TASKS,
} from './jobs-types.ts'
import { RETRIES_MAX, TIMEOUT_MS_MAX, WAIT_MS_MAX } from './limits.ts'
import { JobLogs } from './logs.ts'
import type { TaskRunner } from './node-context.ts'
import { Outputs } from './outputs.ts'
import { JobPeers } from './peers.ts'
import { accepted, refusalFor } from './refusals.ts'
import { JobView } from './view.ts'

/** Validates a job's command, files and resource requests. @throws StackError `ERR_BAD_ARGUMENT` */
function checkOrder({ command, files, environment, nodes, cpus, retries, timeoutMs }: Order): void {
  const ensure = (isGood: boolean, label: string): void => {
    if (!isGood) throw new StackError('ERR_BAD_ARGUMENT', label)
  }
  ensure((command[0] ?? '') !== '', 'a job needs a command')
  ensure(
    !command.some(word => word.includes('\0')),
    'a command and its arguments must not contain a NUL byte',
  )
  ensure(nodes >= 1 && nodes <= TASKS, `a job runs on 1 to ${TASKS} nodes`)
  ensure(cpus >= 1, 'a job needs at least one CPU')
  ensure(retries <= RETRIES_MAX, `a job can be retried at most ${RETRIES_MAX} times`)
  ensure(timeoutMs <= TIMEOUT_MS_MAX, 'a job may run for at most 30 days')
  const names = new Set<string>()
  for (const { name } of files) {
    ensure(
      name !== '' && name !== '.' && name !== '..' && !/[/\0]/.test(name),
      `"${name}" is not a name of a file`,
    )
    ensure(!names.has(name), `two files are named ${name}`)
    names.add(name)
  }
  for (const { name, value } of environment)
    ensure(/^[^=\0]+$/.test(name) && !value.includes('\0'), `"${name}" is not a name of a variable`)
}

export interface JobServerOptions {
  readonly cluster: string
  readonly member: Member
  readonly store: StoreClient
  /** Address at which other nodes reach this node. */
  readonly address: string
  /** All of this node's addresses. Other nodes recognize its calls by them. */
  readonly addresses: readonly string[]
  readonly port: number
  /** Directory for files and output. */
  readonly directory: string
  readonly filesBytes: number
  readonly cpus: number
  readonly memory: number
  /** Addresses and prefixes of clients that may run programs here, in addition to the members of the cluster. */
  readonly submitters: readonly string[]
  /** Runs programs, with their files and a place for their output. */
  readonly runner: (files: (file: File) => Promise<string>, outputs: Outputs) => TaskRunner
}

const POLL_MS = 50
/** Longest wait for the store to confirm its id, in ms. */
const STORE_MS = 1_000
const CLEAN_MS = 60_000
/** Time within which nodes that start together join their cluster, in ms. */
const SETTLE_MS = 4_000

export class JobServer {
  private readonly host: SocketHost
  private readonly options: JobServerOptions
  private readonly files: JobFiles
  private readonly outputs: Outputs
  private readonly peers: JobPeers
  private readonly server: RpcServer
  private readonly jobs: JobNode
  private readonly view: JobView
  /** Time until which other members may still be about to join, in ms. */
  private readonly settledMs: number
  /** This node's cluster at the store's last answer, and the query in progress. */
  private lastCluster: JobCluster | null = null
  private pendingQuery: Promise<void> | null = null
  private isClosed = false

  private constructor(host: SocketHost, options: JobServerOptions, files: JobFiles) {
    const { cluster, member, store, address, addresses, port, cpus, memory, submitters, directory, runner } =
      options
    const { runtime } = host
    this.host = host
    this.options = options
    this.files = files
    this.outputs = new Outputs(`${directory}/tasks`)
    this.peers = new JobPeers(host, () => this.cluster())
    this.settledMs = this.nowMs + SETTLE_MS
    this.server = new RpcServer(host, {
      // `admit` checks other hosts, because it may have to wait for the list of members.
      gate: new CallerGate(host, {
        noun: 'the service jobs',
        place: 'services.jobs',
        from: trustOf(runtime) === null ? submitters : undefined,
        members: () => ALL_HOSTS,
      }),
      onError: error => runtime.event('error', 'jobs.failed', (error as Error).message),
    })
    this.jobs = new JobNode({
      cluster,
      member,
      store,
      time: runtime,
      offer: { address, addresses, port, cpus, memory, submitters },
      runner: runner(file => this.ensureFile(file), this.outputs),
      onEvent: (level, name, text) => runtime.event(level, name, text),
    })
    this.view = new JobView(runtime, cluster, member, this.jobs)
  }

  /** @throws StackError if the port is in use, or the directory cannot be opened */
  static async start(host: SocketHost, options: JobServerOptions): Promise<JobServer> {
    const files = await JobFiles.open(`${options.directory}/files`, options.filesBytes)
    const server = new JobServer(host, options, files)
    try {
      await server.listen()
      return server
    } catch (error) {
      await server.close()
      throw error
    }
  }

  /** The reason why this node takes no tasks; null while it is healthy. */
  get fault(): string | null {
    return this.jobs.fault
  }

  private async listen(): Promise<void> {
    const { view } = this
    const logs = new JobLogs(this.host.runtime, this.options.member.name, view, this.outputs, this.peers)
    const answer = async <T>(context: RpcContext, action: (submitter: string) => Promise<T>) => {
      try {
        return { isDone: true as const, ...(await action(await this.admit(context))) }
      } catch (error) {
        return refusalFor(error)
      }
    }
    const refuseOld = (_: unknown, { peer }: RpcContext) => {
      const error = new PeerTooOldError(`the client at ${peer}`)
      this.host.runtime.event('warn', 'jobs.too-old', `${error.message}; ${error.hint}`)
      return refusalFor(error)
    }
    this.server.add(
      jobsV1Service({
        cluster: context => answer(context, async () => ({ cluster: await this.cluster() })),
        submit: refuseOld,
        list: refuseOld,
        show: refuseOld,
        request: (request, context) =>
          answer(context, async by => ({ id: BigInt(await this.submit(request.order, by, request)) })),
        survey: (last, context) => answer(context, async () => ({ survey: await view.all(Number(last)) })),
        surveyOne: (question, context) =>
          answer(context, async () => ({ survey: await view.one(question, context) })),
        cancel: (id, context) => answer(context, () => this.jobs.cancel(Number(id), 'it was cancelled')),
        output: (question, context) =>
          answer(context, async () => ({ chunk: await logs.output(question, context) })),
        earlier: (question, context) =>
          answer(context, async () => ({ starts: await logs.earlier(question) })),
        earlierOutput: (question, context) =>
          answer(context, async () => ({ chunk: await logs.earlierOutput(question) })),
        put: (chunk, context) => answer(context, async () => ({ next: BigInt(await this.files.put(chunk)) })),
        // A client that may run programs here may also read any file that the node can read.
        find: (file, context) =>
          answer(context, async () => ({ next: BigInt(await this.files.copyLocal(file)) })),
        get: ({ hash, offset }, context) =>
          answer(context, async () => ({ bytes: await this.files.read(hash, offset) })),
        copy: (file, context) =>
          answer(context, async () => {
            await this.ensureFile(file)
            return { next: BigInt(file.size) }
          }),
      }),
    )
    await this.server.listen({ port: this.options.port, transports: ['tcp'] })
    this.cluster().catch(() => {})
    void this.clean()
  }

  /** @returns the submitter: an address, or '' for the cluster itself @throws StackError `ERR_PERMISSION` */
  private async admit(context: RpcContext): Promise<string> {
    const clients = (context.connection && forwardedClients.get(context.connection)) ?? NO_CLIENTS
    let submitter = await this.admitAddress(peerAddress(context.peer), context)
    for (const { address } of clients) submitter = (await this.admitAddress(address, context)) || submitter
    return submitter
  }

  private async admitAddress(address: string, context: RpcContext): Promise<string> {
    for (;;) {
      const submitter = this.submitterAt(address)
      if (submitter !== null) return submitter
      if (this.nowMs >= this.settledMs)
        throw new StackError('ERR_PERMISSION', `${this.options.member.name} takes no jobs from ${address}`, {
          hint: `submit it at a node of the cluster, or add "from: [${address}]" to services.jobs there`,
        })
      context.stepAside()
      await delay(this.host.runtime, POLL_MS)
    }
  }

  private submitterAt(address: string): string | null {
    const { member, addresses, submitters } = this.options
    if (isOwnHost(address) || addresses.includes(address)) return ''
    if (member.view?.members.some(entry => entry.address === address)) return ''
    if (this.view.peerOffers.some(offer => offer.addresses.includes(address))) return ''
    return submitters.length > 0 && mayRun(submitters, address) ? address : null
  }

  private get nowMs(): number {
    return Number(this.host.runtime.clock.now()) / 1_000
  }

  /** Asks the store each time, since a restore changes its id. While it is down, its last answer counts. */
  private async cluster(): Promise<JobCluster> {
    const { cluster: name, store } = this.options
    this.pendingQuery ??= (async () => {
      const { cluster } = await store.api.status()
      this.lastCluster = { name, store: cluster, predecessors: (await store.api.predecessors?.()) ?? [] }
    })()
      .catch(() => {})
      .finally(() => {
        this.pendingQuery = null
      })
    await within(this.host.runtime, this.lastCluster === null ? WAIT_MS_MAX : STORE_MS, this.pendingQuery)
    if (this.lastCluster === null) throw this.view.noStore()
    return this.lastCluster
  }

  private async submit(order: Order, submitter: string, request?: Request): Promise<number> {
    checkOrder(order)
    await this.view.waitUntilLoaded()
    const { peerOffers } = this.view
    for (const file of order.files) {
      if ((await this.files.find(file.hash)) === null)
        throw new StackError('ERR_NOT_FOUND', `the file ${file.name} was not sent`, { hint: 'send it first' })
      // Copy the file, so that another node has it if this one dies before the job runs.
      for (const offer of peerOffers) if (await this.isCopied(offer, file)) break
    }
    return this.jobs.submit(order, submitter, request?.key, request?.isFollowed)
  }

  private async isCopied(offer: ResourceOffer, file: File): Promise<boolean> {
    try {
      const timeoutMs = COPY_MS
      accepted(await this.peers.call(offer, peer => peer.copy(file, { timeoutMs })))
      return true
    } catch {
      return false
    }
  }

  /** @returns the local path of a job's file, fetched from another node if necessary @throws StackError */
  private async ensureFile(file: File): Promise<string> {
    const { hash, size } = file
    const found = await this.files.find(hash)
    if (found !== null) return found
    await this.peers.fetch(this.view.peerOffers, file, (offset, bytes) =>
      this.files.put({ hash, size, offset, bytes }),
    )
    return (await this.files.find(hash))!
  }

  /** Periodically removes data that no job needs. */
  private async clean(): Promise<void> {
    const { board } = this.jobs
    while (!this.isClosed) {
      // A node that is cut off does not know which jobs need its files.
      if (this.jobs.isLoaded && this.options.member.incarnation !== null) {
        const open = [...board.jobs.values()].filter(job => !hasJobEnded(job))
        const needed = open.flatMap(({ order }) =>
          order.files.map(({ hash }) => Buffer.from(hash).toString('hex')),
        )
        const nowMs = this.host.runtime.wallMs()
        await this.files.clean(new Set(needed), nowMs).catch(() => {})
        await this.outputs.clean(id => board.jobs.has(id)).catch(() => {})
      }
      await delay(this.host.runtime, CLEAN_MS)
    }
  }

  /** Stops the tasks running here, so that other nodes take them over. */
  async close(): Promise<void> {
    this.isClosed = true
    await this.jobs.close()
    this.peers.close()
    await this.server.close()
  }
}

/** Timeout for copying a file, in ms. Long, because files may be large. */
const COPY_MS = 600_000
