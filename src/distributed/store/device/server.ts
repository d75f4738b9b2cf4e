/** A witness process: the quorum device of any number of clusters, on a host that stores none of their data. */

import { StackError } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { RpcServer, type SocketHost } from '../../rpc/index.ts'
import { peerAddress } from '../../rpc/peer-address.ts'
import { CallerGate, type Callers } from '../../rpc/server/gate.ts'
import { DeviceFolder } from './folder.ts'
import { deviceMark } from './marks.ts'
import { WITNESS_PORT } from './port.ts'
import { type Answer, type Ask, QuestionKind, Verdict, witnessV1Service } from './witness-types.ts'

/** Maximum number of clusters, since any client may name a new one. */
const CLUSTERS_MAX = 1_000
const NAME = /^cluster-/

export interface WitnessOptions {
  readonly from?: Callers | undefined
  /** Addresses of the members that the node's settings list. */
  readonly listed?: readonly string[] | undefined
  readonly disk: Disk
  readonly directory: string
  readonly port?: number
}

const folderName = (cluster: bigint): string => `cluster-${BigInt.asUintN(64, cluster).toString(16)}`

export class Witness {
  private readonly disk: Disk
  private readonly directory: string
  private readonly random: Random
  private readonly clusters = new Map<bigint, DeviceFolder>()
  /** The attempt in progress, shared by all callers that ask meanwhile. */
  private writeCheck: Promise<void> | null = null

  constructor(disk: Disk, directory: string, random: Random) {
    this.disk = disk
    this.directory = directory
    this.random = random
  }

  /** Whether it has served this cluster since its start. */
  has(cluster: bigint): boolean {
    return this.clusters.has(cluster)
  }

  /** @throws StackError as {@link DeviceFolder.ask}; `ERR_BUSY` if the cluster limit is exceeded */
  async ask(ask: Ask): Promise<Answer> {
    const { cluster, question } = ask
    let device = this.clusters.get(cluster)
    if (device === undefined) {
      const name = folderName(cluster)
      const names = (await this.disk.list(this.directory)).filter(one => NAME.test(one))
      if (!names.includes(name)) {
        if (question.kind === QuestionKind.LOOK) await this.tryToWrite()
        const isInitialHold = question.kind === QuestionKind.HOLD && question.hold.isWhole
        if (!isInitialHold) return { verdict: Verdict.EMPTY, revision: 0, term: 0 }
        if (names.length >= CLUSTERS_MAX)
          throw new StackError('ERR_BUSY', `this witness has ${CLUSTERS_MAX} clusters already`, {
            hint: `remove those from ${this.directory} that no longer exist`,
          })
      }
      const folder = `${this.directory}/${name}`
      await this.disk.makeFolder(folder)
      device = new DeviceFolder(this.disk, folder, this.random)
      this.clusters.set(cluster, device)
    }
    return device.request(ask)
  }

  /** @throws StackError if the directory is not writable */
  private tryToWrite(): Promise<void> {
    this.writeCheck ??= new DeviceFolder(this.disk, this.directory, this.random)
      .checkWritable()
      .finally(() => {
        this.writeCheck = null
      })
    return this.writeCheck
  }
}

export class WitnessServer {
  private readonly server: RpcServer

  private constructor(server: RpcServer) {
    this.server = server
  }

  /** @throws StackError `ERR_ADDR_IN_USE`, or if the directory cannot be used */
  static async start(
    host: SocketHost,
    { disk, directory, port = WITNESS_PORT, from, listed = [] }: WitnessOptions,
  ): Promise<WitnessServer> {
    const { runtime } = host
    await disk.makeFolder(directory)
    const witness = new Witness(disk, directory, runtime.identity)
    const onError = (error: unknown): void =>
      runtime.event('error', 'witness.failed', (error as Error).message)
    const gate = new CallerGate(host, {
      noun: 'the witness',
      place: 'services.witness',
      from,
      members: () => listed,
    })
    // A witness that was upgraded from 0.7.0 has no `from`, and does not know its members' addresses. Until it gets one,
    // their cluster's random id stands in for it.
    const retained = new Set(await disk.list(directory))
    const isKnownKey = (cluster: bigint): boolean =>
      gate.from.length === 0 && (witness.has(cluster) || retained.has(folderName(cluster)))
    const server = new RpcServer(host, {
      onError,
      gate,
      isKnownKey,
    })
    server.add(
      witnessV1Service({
        async ask(request, { peer }) {
          const reply = await witness.ask(request)
          if (request.question.kind !== QuestionKind.LOOK)
            runtime.watcher?.mark(deviceMark(request.question, reply, peerAddress(peer)))
          return reply
        },
      }),
    )
    try {
      await server.listen({ port })
    } catch (error) {
      await server.close()
      throw error
    }
    return new WitnessServer(server)
  }

  close(): Promise<void> {
    return this.server.close()
  }
}
