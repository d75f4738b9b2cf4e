/** Founding, replacing, upgrading and comparing the members of a state machine, in virtual time. */
import { describe, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import type { StateMachine } from '../../src/distributed/state-machine/definition.ts'
import {
  connectStateMachine,
  defineStateMachine,
  startStateMachine,
} from '../../src/distributed/state-machine/index.ts'
import { MachineV1Client, MemberAction } from '../../src/distributed/state-machine/machine-types.ts'
import { endGroupsAfterEach, ledger, MachineGroup, MEMBERS, upTo } from './group.ts'

endGroupsAfterEach()

const HEALTHY = [null, null, null]
const healths = (group: MachineGroup) => MEMBERS.map(name => group.healthOf(name))
const roles = (group: MachineGroup) => [...group.members.values()].map(member => member.status().role)

async function ask<T>(
  { world, lab }: MachineGroup,
  address: string,
  question: (api: MachineV1Client) => Promise<T>,
): Promise<T> {
  const rpc = await world.until(
    RpcClient.connect(lab.node('desk'), { address, port: 7386, transport: 'tcp' }),
  )
  return world.until(question(new MachineV1Client(rpc)).finally(() => rpc.close()))
}

const votersOf = async (group: MachineGroup): Promise<string[]> =>
  (await ask(group, group.leader, api => api.members())).members
    .map(({ name, votes }) => (votes ? name : `(${name})`))
    .sort()

const snapshotsOf = async (
  { world, lab }: MachineGroup,
  name: string,
  directory = '/data',
): Promise<string[]> =>
  (await world.until(lab.node(name).disk.list(directory))).filter(file => file.includes('snap'))

describe('founding', () => {
  it('waits for all listed members, and says for which', async () => {
    const group = await MachineGroup.empty()
    for (const name of ['n1', 'n2']) await group.start(name, ledger)
    const connecting = connectStateMachine(group.lab.node('desk'), ledger, {
      members: MEMBERS,
      timeoutMs: 7_000,
    })
    const why = 'a new group needs all listed members. n3:7386'
    expect((await group.failure(connecting)).message).toContain(why)
    expect(group.healthOf('n2')).toContain(why)
    expect(group.events('n1', 'machine.waiting')).toEqual([expect.stringContaining(`ledger: ${why}`)])
    expect(await ask(group, 'n2', api => api.found())).toContain('by its list of members')
    expect(roles(group)).toEqual(['waiting', 'waiting'])
    await group.start('n3', ledger)
    await group.connect(ledger)
    expect(await votersOf(group)).toEqual(MEMBERS)
  })

  it('accepts no command until all vote, and goes on after a crash', async () => {
    const group = await MachineGroup.of(ledger)
    while (group.members.get('n1')!.status().role === 'waiting') await group.world.run(1)
    await group.kill('n3')
    // n2 joins once its question to n3 has timed out.
    await group.world.run(10_000)
    const label = { machine: 'ledger', machineVersion: 1 }
    expect(await ask(group, 'n1', api => api.openSession(label))).toMatchObject({
      refusal: { reason: 'waiting' },
    })
    expect(group.healthOf('n1')).toContain('2 of 3 listed members have joined')
    await group.kill('n1', 'power-off')
    for (const name of ['n1', 'n3']) await group.start(name, ledger)
    expect(await group.world.until((await group.connect(ledger)).add(1))).toBe(1)
    expect(await votersOf(group)).toEqual(MEMBERS)
  })

  it('founds nothing from lists that disagree, or that name something else', async () => {
    const group = await MachineGroup.empty({ desk: { services: { store: { directory: '/store' } } } })
    await group.start('n1', ledger, { members: ['n1', 'n2'] })
    await group.start('n2', ledger, { members: ['n2', 'n1'] })
    await group.start('n3', defineStateMachine({ ...ledger, name: 'other' }), { members: ['n3', 'n1'] })
    await group.start('n4', ledger, { members: ['n4', 'desk:7379'] })
    await group.start('hub', ledger, { members: ['n1', 'n2'] })
    await group.world.run(2_000)
    expect(group.healthOf('n1')).toContain('n2:7386 does not list this member first')
    expect(group.healthOf('n3')).toContain('n1:7386: the state machine ledger answers')
    expect(group.healthOf('n4')).toContain('desk:7379: a store or another service answers')
    expect(group.healthOf('hub')).toContain('it does not answer at any address in members')
    expect(new Set(roles(group))).toEqual(new Set(['waiting']))
  })

  it('without a list waits for an operator, who cannot add a store or another machine', async () => {
    const group = await MachineGroup.empty({
      n4: { services: { store: { directory: '/s', replicated: true } } },
    })
    for (const name of ['n1', 'n2']) await group.start(name, ledger, { members: undefined })
    await group.start('n3', defineStateMachine({ ...ledger, name: 'other' }), { members: undefined })
    expect(group.healthOf('n1')).toContain('putnext cluster found')
    expect(await ask(group, 'n1', api => api.found())).toBe('')
    const client = await group.connect(ledger, { members: ['n1'] })
    const add = (address: string, port = 7386) =>
      ask(group, 'n1', api => api.changeMembers({ wish: MemberAction.ADD_MEMBER, name: '', address, port }))
    const refusal = 'no member of ledger runs there'
    expect([await add('n3'), await add('n4', 7379), await add('n2')]).toEqual([refusal, refusal, ''])
    await group.world.run(3_000)
    expect(await votersOf(group)).toEqual(['n1', 'n2'])
    expect(await group.world.until(client.add(1))).toBe(1)
  })

  it('refuses wrong options, and the directory of another machine', async () => {
    const group = await MachineGroup.of(ledger)
    await group.connect(ledger)
    await group.world.until(group.members.get('n1')!.close())
    const start = (options: object, machine = ledger) =>
      group.failure(startStateMachine(group.lab.node('n1'), machine, { directory: '/data', ...options }))
    const wrong = [
      { directory: '' },
      { electionMs: 1 },
      { port: '1' },
      { members: ['n1', 'n1'] },
      { address: 'a:1' },
      { peers: [] },
    ]
    for (const options of wrong) expect(await start(options)).toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
    expect(await start({}, defineStateMachine({ ...ledger, name: 'other' }))).toMatchObject({
      code: 'ERR_CONFLICT',
    })
  })
})

describe('a first member with an empty disk', () => {
  it('replaces its former self from a snapshot', async () => {
    const group = await MachineGroup.of(ledger, { snapshotBytes: 1_024, electionMs: 1_000 })
    const { world } = group
    const client = await group.connect(ledger)
    await group.kill('n1')
    for (const round of upTo(4)) {
      await world.until(Promise.all(upTo(500).map(at => client.add(500 * round + at))))
      await world.run(600)
    }
    await group.start('n1', ledger, { directory: '/new' })
    await world.run(4_000)
    expect(healths(group)).toEqual(HEALTHY)
    expect(await votersOf(group)).toEqual(MEMBERS)
    expect(await snapshotsOf(group, 'n1', '/new')).not.toEqual([])
    const lead = { wish: MemberAction.TRANSFER_LEADERSHIP, name: 'n1', address: '', port: 0 }
    await ask(group, group.leader, api => api.changeMembers(lead))
    await world.run(500)
    expect(group.leader).toBe('n1')
    expect(await world.until(client.add(2_000))).toBe(2_001)
    expect(await world.until(client.items())).toEqual(upTo(2_001))
  })

  it('founds no second group while the first has no leader', async () => {
    const group = await MachineGroup.of(ledger)
    const { world } = group
    const client = await group.connect(ledger)
    await world.until(client.add(1))
    await world.run(100)
    for (const name of MEMBERS) await group.kill(name, 'power-off')
    await group.start('n1', ledger, { directory: '/new' })
    await group.start('n2', ledger, { directory: '/new' })
    await group.start('n3', ledger)
    await world.run(2_000)
    expect(group.healthOf('n1')).toContain('n3:7386 is in a group that has no leader')
    await group.restart('n2', ledger)
    expect(await world.until(client.items())).toEqual([1])
    await world.run(4_000)
    expect(healths(group)).toEqual(HEALTHY)
  })
})

describe('versions', () => {
  const next = {
    name: 'ledger',
    version: 2,
    initial: () => ({ sum: 0 }),
    commands: { add: (state: { sum: number }, item: number) => (state.sum += item) },
  }
  const upgraded = defineStateMachine({
    ...next,
    upgrade: { from: ledger, migrate: ({ items }) => ({ sum: items.reduce((sum, item) => sum + item, 0) }) },
  })

  it('runs the former one until all members have the new one, and cannot go back', async () => {
    const group = await MachineGroup.of(ledger)
    const { world } = group
    const client = await group.connect(ledger)
    for (const [at, name] of MEMBERS.entries()) {
      expect(await world.until(client.add(10))).toBe(at + 1)
      await group.restart(name, upgraded)
      await world.run(3_000)
    }
    expect([...group.members.values()].map(member => member.status().runningVersion)).toEqual([2, 2, 2])
    expect(await world.until((await group.connect(upgraded)).add(1))).toBe(31)
    await expect(group.restart('n1', ledger)).rejects.toThrow('runs version 2, and this member has version 1')
  })

  it('needs the former one no longer after the migration, nor does a new member', async () => {
    const group = await MachineGroup.of(ledger)
    const { world } = group
    await world.until((await group.connect(ledger)).add(10))
    for (const name of MEMBERS) await group.restart(name, upgraded)
    expect(group.members.get('n3')!.status().needsUpgrade).toBe(true)
    await world.run(4_000)
    const bare = defineStateMachine(next)
    await group.start('n4', bare, { members: [...MEMBERS, 'n4'] })
    await world.run(3_000)
    expect(group.healthOf('n4')).toBeNull()
    expect([...group.members.values()].map(member => member.status().needsUpgrade)).not.toContain(true)
    for (const name of MEMBERS) await group.restart(name, bare)
    await group.restart('n4', bare, { members: [...MEMBERS, 'n4'], directory: '/new' })
    await world.run(5_000)
    expect([...healths(group), group.healthOf('n4')]).toEqual([...HEALTHY, null])
    expect(await world.until((await group.connect(bare)).add(1))).toBe(11)
  })

  it('applies nothing without an upgrade, says so, and lets the former one return', async () => {
    const group = await MachineGroup.of(ledger)
    const { world } = group
    const client = await group.connect(ledger)
    await world.until(client.add(10))
    for (const name of MEMBERS) await group.restart(name, defineStateMachine(next))
    await world.run(4_000)
    const why = 'needs version 1, and the code has version 2'
    expect(healths(group)).toEqual(MEMBERS.map(() => expect.stringContaining(why)))
    expect(await group.failure(client.add(1))).toMatchObject({
      code: 'ERR_NOT_SUPPORTED',
      message: expect.stringContaining(why),
      mayHaveRun: false,
    })
    for (const name of MEMBERS) await group.restart(name, ledger)
    await world.run(2_000)
    expect(await world.until(client.items())).toEqual([10])
  })
})

describe('members that differ', () => {
  /** Its result is right, and its state is not. */
  const skewed = (skew: number) =>
    defineStateMachine({
      ...ledger,
      commands: { add: (state: { items: number[] }, item: number) => state.items.push(item + skew) },
    })
  const small = { snapshotBytes: 1_024 }

  it('a leader hands over, names the command, saves nothing, and returns with mended code', async () => {
    const group = await MachineGroup.empty()
    const { world } = group
    for (const name of MEMBERS) await group.start(name, name === 'n1' ? skewed(0.5) : ledger, small)
    const client = await group.connect(ledger)
    expect(group.leader).toBe('n1')
    await world.until(Promise.all(upTo(300).map(item => client.add(item))))
    await world.run(2_000)
    const why = expect.stringMatching(/differs from the majority.*may be at fault is "add"/)
    expect(healths(group)).toEqual([why, null, null])
    expect(group.events('n1', 'machine.fault')).toEqual([why])
    expect(group.leader).not.toBe('n1')
    expect(await world.until(client.items())).toEqual(upTo(300))
    expect([await snapshotsOf(group, 'n1'), await snapshotsOf(group, 'n2')]).toEqual([
      [],
      [expect.any(String)],
    ])
    await group.restart('n1', ledger, small)
    await world.run(3_000)
    expect(healths(group)).toEqual(HEALTHY)
  })

  it('edited members cannot outvote the last one, and change the past only if told to', async () => {
    const group = await MachineGroup.of(ledger)
    const { world } = group
    const client = await group.connect(ledger)
    await world.until(client.add(1))
    await world.run(1_000)
    const restart = async (names: string[], machine: StateMachine): Promise<void> => {
      // After a clean stop, they would replay nothing.
      for (const name of names) {
        await group.kill(name)
        await group.start(name, machine)
      }
      await world.run(3_000)
    }
    const why = expect.stringContaining('changed without a new version')
    await restart(['n1', 'n2'], skewed(1))
    expect(healths(group)).toEqual([why, why, null])
    expect(await world.until(client.items())).toEqual([1])
    await restart(['n3'], skewed(1))
    expect(await group.failure(client.items())).toMatchObject({ message: why })
    const acceptReplayUpTo = group.members.get(group.leader)!.status().applied
    await restart(MEMBERS, defineStateMachine({ ...skewed(1), acceptReplayUpTo }))
    await restart(MEMBERS, skewed(1))
    expect(await world.until(client.items())).toEqual([2])
  })

  it('without a majority all stop, clients learn why at once, and mended code goes on', async () => {
    const group = await MachineGroup.empty()
    const { world } = group
    for (const [at, name] of MEMBERS.entries()) await group.start(name, skewed(at), small)
    const client = await group.connect(ledger)
    await world.until(Promise.all(upTo(300).map(item => client.add(item))))
    await world.run(3_000)
    const began = world.nowMs
    for (const call of [() => client.add(1), () => client.items()])
      expect(await group.failure(call())).toMatchObject({
        code: 'ERR_MODULE_FAULT',
        message: expect.stringMatching(/no majority agrees.*"add"/),
        mayHaveRun: false,
      })
    expect(world.nowMs - began).toBeLessThan(1_000)
    for (const name of MEMBERS) await group.restart(name, ledger, small)
    await world.run(4_000)
    expect(healths(group)).toEqual(HEALTHY)
    expect(await world.until(client.items())).toEqual(upTo(300))
  })
})
