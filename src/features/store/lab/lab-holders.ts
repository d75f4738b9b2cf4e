/** Programs in a simulated lab that take turns holding a lease in another node's store, and report their progress. */

import type { StoreClient } from '../../../distributed/store/client/client.ts'
import { connectStore } from '../../../distributed/store/client/remote.ts'
import type { Lease } from '../../../distributed/store/lease/lease.ts'
import { Leases } from '../../../distributed/store/lease/leases.ts'
import { leaseMarkName } from '../../../distributed/store/lease/marks.ts'
import { StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import {
  markProgram,
  runSimProgram,
  type SimProgram,
  type SimProgramContext,
} from '../../../lab/player/player.ts'
import { delay } from '../../../stack/base/delay.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'

/** Name of the resource that the programs take turns using. */
const NAME = 'printer'
/** Number of changes per turn, and the interval between them. */
const CHANGES = 10
const INTERVAL_MS = 200
/** Name of the lease whose holder is the master. */
const RESERVATION = 'reservation'
/** How long the next master must wait after a master dies, in ms. */
const RESERVATION_MS = 3_000

export interface HolderContext extends SimProgramContext {
  /** Address of the node with the store. */
  readonly address: string
  /** Whether the program keeps the lease as long as it can. */
  readonly isMaster: boolean
  readonly log: (text: string) => void
}

export class LeaseHolder implements SimProgram {
  private readonly context: HolderContext
  private store: StoreClient | null = null
  isFinished = false

  constructor(context: HolderContext) {
    this.context = context
  }

  /** Takes turns until the program is stopped. */
  run(): Promise<void> {
    return runSimProgram(this.context, this)
  }

  async live(node: SocketHost): Promise<void> {
    const { address, lab, from, log } = this.context
    this.store = null
    while (!this.isFinished)
      try {
        this.store ??= await connectStore(node, { address })
        await (this.context.isMaster ? this.lead(node, this.store) : this.turn(node, this.store))
      } catch (error) {
        const label = error instanceof StoreRefusal ? `${from} is refused` : from
        if (!this.isFinished) {
          log(`${label}: ${(error as Error).message}`)
          markProgram(
            lab,
            from,
            `fails: ${(error as Error).message}`,
            this.context.isMaster ? RESERVATION : NAME,
          )
        }
        await delay(node.runtime, INTERVAL_MS)
      }
  }

  private async turn(node: SocketHost, store: StoreClient): Promise<void> {
    const { from, log } = this.context
    await new Leases(store, node.runtime).hold(NAME, async lease => {
      log(`${from} has the ${NAME}: number ${lease.number}`)
      node.runtime.markRole({
        kind: 'service',
        text: 'begins to print',
        key: NAME,
        because: [leaseMarkName(lease.holder.lease, 'held')],
        role: [NAME, `holder, number ${lease.number}`],
      })
      try {
        for (let i = 0; i < CHANGES && !this.isFinished; i++) {
          await lease.store.put(NAME, `${from} ${i}`)
          await delay(node.runtime, INTERVAL_MS)
        }
      } finally {
        node.runtime.markRole({ kind: 'service', text: 'stops printing', role: [NAME, null] })
      }
    })
  }

  private async lead(node: SocketHost, store: StoreClient): Promise<void> {
    const { from, log } = this.context
    const serve = async ({ signal, holder }: Lease): Promise<void> => {
      log(`${from} is the master`)
      const because = [leaseMarkName(holder.lease, 'held')]
      node.runtime.markRole({
        kind: 'service',
        text: 'is the master',
        key: RESERVATION,
        because,
        role: [RESERVATION, 'master'],
      })
      signal.addEventListener('abort', () =>
        node.runtime.markRole({
          kind: 'service',
          text: 'is no longer the master',
          key: RESERVATION,
          because: [leaseMarkName(holder.lease, 'given up')],
          role: [RESERVATION, null],
        }),
      )
      while (!this.isFinished && !signal.aborted) await delay(node.runtime, INTERVAL_MS)
      if (!this.isFinished) log(`${from} is no longer the master`)
    }
    await new Leases(store, node.runtime).hold(RESERVATION, serve, { ttlMs: RESERVATION_MS })
  }

  async end(): Promise<void> {
    this.isFinished = true
    // A dead node's connection never finishes closing.
    if (this.context.lab.names.includes(this.context.from)) await this.store?.close()
  }
}
