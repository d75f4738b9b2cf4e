/** The clients, watches, leases and members that must work again after a campaign's faults. */

import type { Survivor } from '../../../../distributed/campaign/recovery.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { formatLag } from '../../../../distributed/store/client/group-state.ts'
import { Leases } from '../../../../distributed/store/lease/index.ts'
import { MemberStage, type MembersReply } from '../../../../distributed/store/protocol/store-types.ts'
import type { StoreServer } from '../../../../distributed/store/server/server.ts'
import type { NodeHost } from '../../../../node/node-host.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { store as storeService } from '../../service/store/declaration.ts'
import type { NodeClients } from './clients.ts'
import { LEASE } from './work.ts'

/** A watch that waits through all faults for a change of its key. The error that ends it asks for a new watch. */
export class LongLivedWatch implements Survivor {
  readonly name: string
  readonly replacement = {
    isAskedBy: (error: unknown): boolean => error instanceof StackError && error === this.end,
    make: (): Promise<void> => this.restart(),
  }
  private readonly client: Promise<StoreClient>
  private readonly key: string
  private changes: ReturnType<StoreClient['watch']> | undefined
  /** The revision of the next change that the watch delivers. */
  private next!: Promise<bigint>
  private end: unknown

  constructor(name: string, client: Promise<StoreClient>, key: string) {
    this.name = name
    this.client = client
    this.key = key
    this.restart().catch(() => {})
  }

  private async restart(): Promise<void> {
    const started = this.client.then(async client => {
      const { revision } = await client.look({ key: this.key })
      this.changes = client.watch(this.key, revision + 1n)
    })
    this.expect(started)
    await started
  }

  private expect(started?: Promise<void>): void {
    this.next = Promise.resolve(started).then(async () => (await this.changes!.next()).value.revision)
    this.next.catch(error => {
      this.end = error
    })
  }

  /** Changes the key, and waits for the watch to deliver that. */
  async use(): Promise<void> {
    const revision = await (await this.client).put(this.key, '')
    for (let seen = 0n; seen < revision; this.expect()) seen = await this.next
  }
}

/**
 * Call it when the node has started, since its watches begin now.
 * @param ttlMs - of a lease, which must be long enough for the settled world
 */
export function survivorsOn(node: NodeHost, { stores, ended }: NodeClients, ttlMs: number): Survivor[] {
  const { name, runtime } = node
  const ofStores = [...stores].flatMap(([store, client]): Survivor[] => [
    {
      name: `the client of ${name} for the store ${store}`,
      use: async () => (await client).put(`written/${name}`, ''),
    },
    new LongLivedWatch(`the watch of ${name} on the store ${store}`, client, `watched/${name}/`),
  ])
  const [first] = stores.values()
  const hold = async (): Promise<unknown> =>
    new Leases(await first!, runtime).hold(LEASE, lease => lease.store.put(`written/${name}`, ''), { ttlMs })
  return [
    ...ofStores,
    { name: `the lease of ${name}`, use: hold },
    { name: `a program on ${name}`, use: () => ended },
  ]
}

const serverOf = (node: NodeHost): StoreServer | undefined =>
  node.services.find(storeService)?.running.server as StoreServer | undefined
const membersSeenBy = (node: NodeHost): MembersReply | null => serverOf(node)?.members() ?? null
const appliedBy = (node: NodeHost): number => serverOf(node)!.own().applied.index

/**
 * Each member must vote, know its leader, and have the log as it was when a leader was first seen. A lab's own programs
 * may go on writing, and then a distant member never has the latest entry.
 * @param members - the running nodes that were added to one store
 */
export function memberSurvivors(members: readonly NodeHost[]): Survivor[] {
  let dueIndex: number | undefined
  const check = (node: NodeHost): void => {
    const own = membersSeenBy(node)
    const leaderId = own?.members.find(({ leads }) => leads)?.id
    const leader = members.find(other => {
      const view = membersSeenBy(other)
      return view?.stage === MemberStage.LEADING && view.self === leaderId
    })
    if (leader === undefined) throw new Error('it has no leader')
    dueIndex ??= appliedBy(leader)
    const listed = membersSeenBy(leader)!.members.find(({ id }) => id === own!.self)
    if (listed?.votes !== true) throw new Error('it has no vote')
    if (listed.silent) throw new Error('it does not answer its leader')
    if (listed.behind > 0 && appliedBy(leader) - listed.behind < dueIndex)
      throw new Error(`it is ${formatLag(listed.behind)}`)
  }
  return members.map(node => ({ name: `the member ${node.name}`, use: () => check(node) }))
}
