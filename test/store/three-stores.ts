/** Three nodes with one store, in virtual time, and a client on a fourth. */
import { afterEach, beforeEach } from 'vitest'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import type { MembersReply } from '../../src/distributed/store/protocol/store-types.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import type { NodeEvent } from '../../src/node/base/event-log.ts'
import { memberConfig, place, routerConfig } from './site.ts'

export const events: string[] = []
/** When each was last. */
export const eventMs = new Map<string, number>()
export let world: World
export let router: Node
export let store: StoreClient

/** Every test of the file that calls this has them. An import alone does it for one file of a process. */
export function eachHasThreeStores(): void {
  beforeEach(async () => {
    events.length = 0
    const onEvent = (_: string, { name }: NodeEvent): void => {
      events.push(name)
      eventMs.set(name, world.nowMs)
    }
    world = new World({ seed: 7, onEvent })
    for (const member of [1, 2, 3]) await world.start(memberConfig(member))
    router = await world.start(routerConfig(4))
    await world.until(foundGroup(router, [place(1), place(2), place(3)]))
    store = await world.until(connectStore(router, place(1)))
  })

  afterEach(async () => {
    await world.until(store.close())
    await world.end()
  })
}

export async function withGroup<T>(act: (group: Group) => Promise<T>): Promise<T> {
  const asked = async (): Promise<T> => {
    const group = await Group.connect(router, place(3))
    try {
      return await act(group)
    } finally {
      group.close()
    }
  }
  return world.until(asked())
}

export const members = (): Promise<MembersReply> => withGroup(group => group.members())
export const leader = async (): Promise<string> => (await members()).members.find(({ leads }) => leads)!.name

/** Changes a byte of what a member wrote last. */
export async function rotLastFlush(member: number): Promise<void> {
  const disk = world.machine(`n${member}`).disk.mount()
  const folder = '/store'
  const rot = async (): Promise<void> => {
    const name = (await disk.list(folder)).filter(one => one.startsWith('log-')).at(-1)!
    const file = await disk.open(`${folder}/${name}`, 'write')
    const bytes = new Uint8Array(await file.size())
    await file.read(bytes, 0)
    const last = bytes.findLastIndex(byte => byte !== 0)
    await file.write(Uint8Array.of(bytes[last]! ^ 1), last)
    await file.sync()
    await file.close()
  }
  await world.until(rot())
}
