/** What an operator may type by mistake, in virtual time: it is refused before it does harm, and the store goes on. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { WITNESS_PORT } from '../../src/distributed/store/device/port.ts'
import type { MembersReply } from '../../src/distributed/store/protocol/store-types.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig, storeConfig } from './site.ts'

const events: string[] = []
let world: World
let router: Node

beforeEach(async () => {
  events.length = 0
  world = new World({ seed: 7, onEvent: (_, { name, text }) => events.push(`${name}: ${text}`) })
  for (const member of [1, 2, 3]) await world.start(memberConfig(member))
  router = await world.start(routerConfig(4))
})

afterEach(() => world.end())

/** Gives up after a minute of virtual time. */
async function ask<T>(member: number, act: (group: Group) => Promise<T>): Promise<T> {
  const stop = new AbortController()
  void world.delay(60_000).then(() => stop.abort())
  const asked = async (): Promise<T> => {
    const group = await Group.connect(router, place(member), { signal: stop.signal })
    return act(group).finally(() => group.close())
  }
  return world.until(asked())
}

const names = ({ members }: MembersReply): string[] => members.map(({ name }) => name).sort()

it('a member that the others need stays, and one that is down goes', async () => {
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  await world.kill('n3')
  await world.run(2_000)
  await expect(ask(1, group => group.remove('n2'))).rejects.toThrow('would be left have no majority')
  await ask(1, group => group.remove('n3'))
  await ask(1, group => group.remove('n2'))
  expect(names(await ask(1, group => group.members()))).toEqual(['n1'])
})

it('the leader of two removes itself, and whoever asked it hears so', async () => {
  await world.until(foundGroup(router, [place(1), place(2)]))
  await ask(1, group => group.transferLeadership('n1'))
  await ask(1, group => group.remove('n1'))
  expect(names(await ask(2, group => group.members()))).toEqual(['n2'])
})

it('a place where no quorum device is does not become one', async () => {
  await world.until(foundGroup(router, [place(1), place(2)]))
  const set = (witness: string) => ask(1, group => group.setWitness(witness))
  await expect(set('/missing')).rejects.toThrow('finds no such folder')
  await expect(set('10.0.3.2')).rejects.toThrow('no quorum device answers')
  expect(await ask(1, group => group.members())).toMatchObject({ witness: '' })
})

it('a quorum device that cannot write does not become one, and one that cannot later is shown', async () => {
  const { services, ...machine } = storeConfig(4)
  const witness = { directory: '/votes', port: WITNESS_PORT }
  await world.start({ ...machine, services: { ...services, store: null, witness } })
  await world.until(foundGroup(router, [place(1), place(2)]))
  world.machine('n1').disk.platter.makeFolder('/votes')
  const fill = (isFull: boolean): void => {
    for (const name of ['n1', 'n4'])
      world.machine(name).disk.settings.fault = (operation, path) =>
        isFull && operation === 'write' && path.startsWith('/votes') ? { kind: 'full' } : null
  }
  const drafts = (name: string): readonly string[] => {
    const { platter } = world.machine(name).disk
    const names = platter.list('/votes')
    const inner = names
      .filter(one => one.startsWith('cluster-'))
      .flatMap(one => platter.list(`/votes/${one}`))
    return [...names, ...inner].filter(one => one.startsWith('new-'))
  }
  for (const at of ['/votes', '10.0.4.2']) {
    fill(true)
    const set = () => ask(1, group => group.setWitness(at))
    await expect(set()).rejects.toMatchObject({ reason: 'witness-unwritable' })
    fill(false)
    await set()
    const isSilent = async () => (await ask(1, group => group.members())).witnessSilent
    await world.run(10_000)
    expect(await isSilent()).toBe(false)
    fill(true)
    await world.run(10_000)
    expect(await isSilent()).toBe(true)
    // What could not be written does not stay.
    for (const name of ['n1', 'n4']) expect(drafts(name)).toEqual([])
  }
})

it('a member that was started with the data of another store is named, and what to do', async () => {
  await world.until(foundGroup(router, [place(1), place(2)]))
  await world.kill('n2')
  await world.start(memberConfig(2, { directory: '/other' }))
  await world.until(foundGroup(router, [place(2)]))
  await world.run(2_000)
  const told = events.filter(event => event.startsWith('store.stranger'))
  expect(told).toEqual([
    expect.stringMatching(/n2 at 10\.0\.2\.2 has the data of another store.* its own directory/),
  ])
})
