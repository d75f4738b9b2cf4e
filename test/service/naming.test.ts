// @module-tag heavy
/** Names of services in virtual time: what programs find while others die, and while the store does. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { Names } from '../../src/features/naming/service/names.ts'
import { RenewedRegistration } from '../../src/features/naming/service/registration.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'

const NAMES = '{ services: { names: { store: [10.77.1.2, 10.77.2.2, 10.77.3.2] } } }'
const LAB = `version: 1
name: naming
nodes:
  n1: &store { services: { store: { directory: /store, replicated: true } } }
  n2: *store
  n3: *store
  p: ${NAMES.replace('{', '{ dns: { servers: [10.77.4.2] },').replace('names:', 'dns: true, names:')}
  q: ${NAMES}
links: [n1 -- n2, n2 -- n3, n3 -- n1, p -- n1, p -- n2, p -- n3, q -- n1, q -- n2, q -- n3]
`
const memberAt = (n: number) => ({ address: `10.77.${n}.2`, port: STORE_PORT })
const MEMBERS = [memberAt(1), memberAt(2), memberAt(3)] as const

let lab: Simulation
let p: Names
let q: Names
const until = <T>(promise: Promise<T>): Promise<T> => lab.world.until(promise)
const found = async (names: Names, service = 'web'): Promise<string[]> =>
  (await until(names.find(service))).map(({ name, health }) => `${name} ${health}`)

beforeEach(async () => {
  lab = await startSimulation(parseLab('f', LAB, { mode: 'sim' }), {
    log: () => {},
    isSilent: true,
  })
  const program = lab.lab.node('p')
  await until(foundGroup(program, MEMBERS))
  const group = await until(Group.connect(program, MEMBERS[0]))
  await until(group.transferLeadership('n1'))
  group.close()
  p = program.names!
  q = lab.lab.node('q').names!
})
afterEach(() => lab.end())

describe('naming', () => {
  it('who registers is found by others, with what it says of itself, until it closes', async () => {
    const told: string[][] = []
    const stop = q.watch('web', instances =>
      told.push(instances.map(({ name, health }) => `${name} ${health}`)),
    )
    const made = await until(p.register('web', { port: 80, text: { path: '/' } }))
    await lab.world.run(50)
    const [instance] = await until(q.find('web'))
    expect(instance).toEqual({ ...made.instance, service: 'web', name: 'p', port: 80, weight: 1 })
    expect(instance!.addresses).toEqual(expect.arrayContaining(['10.77.4.2', 'fd77:4::2']))
    await until(made.update({ health: 'leaving' }))
    await lab.world.run(50)
    await until(made.close())
    await lab.world.run(50)
    expect(told).toEqual([[], ['p well'], ['p leaving'], []])
    stop()
    expect(await found(q)).toEqual([])
    await expect(made.update({ weight: 2 })).rejects.toThrow('the registration of web/p was closed')
  })

  it('a name that is in the store but not confirmed yet is removed by close, too', async () => {
    const store = await until(connectStore(lab.lab.node('p'), MEMBERS[0]))
    const names = new Names(store, lab.lab.node('p').runtime, {
      name: 'late',
      addresses: () => ['10.77.4.2'],
    })
    let confirm = (): void => {}
    const confirmation = new Promise<void>(resolve => {
      confirm = resolve
    })
    const txn = store.txn.bind(store)
    vi.spyOn(store, 'txn').mockImplementationOnce(async (...words) => {
      const answer = await txn(...words)
      await confirmation
      return answer
    })
    const registering = names.register('web', { port: 80 })
    await lab.world.run(100)
    expect(await found(q)).toEqual(['late well'])
    const closing = names.close()
    confirm()
    await until(Promise.all([registering, closing]))
    await lab.world.run(100)
    expect(await found(q)).toEqual([])
    await until(store.close())
  })

  it('who registers or changes something finds it at once', async () => {
    for (let port = 1; port <= 20; port++) {
      const made = await until(p.register('web', { port }))
      expect((await until(p.find('web'))).map(instance => instance.port)).toEqual([port])
      await until(made.update({ health: 'ill' }))
      expect(await found(p)).toEqual(['p ill'])
      if (port % 2 === 0) continue
      await until(made.close())
      expect(await found(p)).toEqual([])
    }
  })

  it('an update without the store is no success, and is written later; one of a replaced instance fails', async () => {
    const made = await until(p.register('web', { port: 80 }))
    lab.lab.setPartition([['p'], ['n1', 'n2', 'n3', 'q']])
    await lab.world.run(11_000)
    await expect(until(made.update({ health: 'ill' }))).rejects.toMatchObject({ mayHaveRun: true })
    lab.lab.setPartition(null)
    await lab.world.run(40_000)
    expect(await found(q)).toEqual(['p ill'])
    const taken = q.register('web', { port: 81, name: 'p' })
    const late = taken.then(() => made.update({ health: 'leaving' }))
    await expect(until(late)).rejects.toMatchObject({ code: 'ERR_CONFLICT', mayHaveRun: false })
  })

  it('a registration that is under way when its names are closed does not outlive them', async () => {
    const making = p.register('web', { port: 80 })
    await until(p.close())
    expect((await until(making)).signal.aborted).toBe(true)
    await lab.world.run(100)
    expect(await found(q)).toEqual([])
  })

  it('an instance whose program dies is gone when its lease ends; the next life has a larger number', async () => {
    const first = await until(p.register('web', { port: 80, name: 'a' }))
    await until(lab.lab.killNode('p'))
    await lab.world.run(5_000)
    expect(await found(q)).toEqual(['a well'])
    const second = await until(q.register('web', { port: 80, name: 'a' }))
    expect(second.instance.number).toBeGreaterThan(first.instance.number)
    await lab.world.run(20_000)
    expect(await found(q)).toEqual(['a well'])
    await until(q.register('db', { port: 1, name: 'b' }))
    await until(second.close())
    await lab.world.run(50)
    expect([await found(q), await found(q, 'db')]).toEqual([[], ['b well']])
  })

  it('the leader of the store is lost: names stay, and changes are told', async () => {
    await until(p.register('web', { port: 80 }))
    await until(lab.lab.killNode('n1'))
    await until(p.register('web', { port: 81, name: 'b' }))
    await lab.world.run(30_000)
    expect([await found(q), q.isValid]).toEqual([['b well', 'p well'], true])
  })

  it('who is cut off from the store says so after ten seconds, and goes on when it is back', async () => {
    const made = await until(p.register('web', { port: 80 }))
    await lab.world.run(100)
    const byDns = () => until(lab.lab.node('p').findName('web.lan', 4))
    const own = [lab.lab.topology.nodes.find(({ name }) => name === 'p')!.addresses[0]!.split('/')[0]]
    lab.lab.setPartition([['p'], ['n1', 'n2', 'n3', 'q']])
    await lab.world.run(5_000)
    expect([await found(p), p.isValid, await byDns()]).toEqual([['p well'], true, own])
    await lab.world.run(10_000)
    expect([p.isValid, await byDns()]).toEqual([false, null])
    await expect(until(p.find('web'))).rejects.toThrow('the current address of web is unknown')
    expect(await found(q)).toEqual([])
    lab.lab.setPartition(null)
    await lab.world.run(40_000)
    expect([await found(p), await found(q), await byDns()]).toEqual([['p well'], ['p well'], own])
    expect(made.signal.aborted).toBe(false)
  })

  it('two programs with one name: the later one has it, and the other is told', async () => {
    const first = await until(p.register('web', { port: 80, name: 'a' }))
    await until(q.register('web', { port: 81, name: 'a' }))
    await lab.world.run(1_000)
    expect((await until(p.find('web'))).map(({ port }) => port)).toEqual([81])
    expect(first.signal.reason).toMatchObject({ message: 'another program has registered web/a' })
    const said = lab.lab
      .node('p')
      .events.since()
      .filter(({ name }) => /^names\.(lost|replaced)$/.test(name))
    expect(said.map(({ text }) => text)).toEqual(['another program has registered web/a'])
  })

  it('a lease that ends before anything is written under it is granted anew', async () => {
    const node = lab.lab.node('p')
    const store = await until(connectStore(node, { address: '10.77.1.2' }))
    const { grant } = store
    let late = 2
    store.grant = async options => {
      const made = await grant.call(store, options)
      // The session of the client is a lease, too.
      if (options.ttlMs === 9_999 && late-- > 0) await store.api.release(made)
      return made
    }
    const names = new Names(store, node.runtime, {
      name: 'slow',
      ttlMs: 9_999,
      addresses: () => ['10.77.4.2'],
    })
    await until(names.register('web', { port: 80 }))
    expect([await found(names), late]).toEqual([['slow well'], -1])
    await until(names.close())
    await until(store.close())
  })

  it('a change costs as little if there are many instances', async () => {
    const compared = vi.spyOn(RenewedRegistration.prototype, 'compare')
    const count = 40
    for (let i = 0; i < count; i++) await until(p.register('web', { port: 80, name: `w${i}` }))
    await lab.world.run(1_000)
    // Once when it is made, and once when the store tells it.
    expect(compared.mock.calls.length).toBeLessThanOrEqual(2 * count)
    expect(await found(q)).toHaveLength(count)
    compared.mockRestore()
  })

  it('what is no instance is refused at once', async () => {
    const refused: readonly [object, string][] = [
      [{ port: 0 }, 'a port is a whole number from 1 to 65535, not 0'],
      [{ port: 80, name: '' }, 'an instance of web needs a name'],
      [{ port: 80, name: 'A_b' }, 'the name of an instance is a label of DNS, not "A_b"'],
      [{ port: 80, addresses: ['web.lan'] }, '"web.lan" is not an address that others can use'],
      [{ port: 80, weight: -1 }, 'a weight is a whole number from 0 to 65535, not -1'],
      [{ port: 80, text: { 'a=b': '' } }, '"a=b" names no text'],
      [{ port: 80, colour: 'red' }, 'register(): unknown option "colour"'],
    ]
    for (const [options, message] of refused)
      await expect(p.register('web', options as { port: number })).rejects.toThrow(message)
    const long = 'a'.repeat(63)
    await expect(p.register(long, { port: 80 })).rejects.toThrow('at most 62 letters, and this one 63')
    await until(p.register(long.slice(1), { port: 80 }))
  })
})
