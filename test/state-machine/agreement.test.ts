/** A group commits only what all its members can run. */
import { describe, expect, it } from 'vitest'
import type { StateMachine, StateMachineContext } from '../../src/distributed/state-machine/definition.ts'
import { connectStateMachineGroup, defineStateMachine } from '../../src/distributed/state-machine/index.ts'
import { endGroupsAfterEach, MachineGroup, MEMBERS } from './group.ts'

endGroupsAfterEach()

interface Account {
  sum: number
}
const base = {
  name: 'account',
  initial: (): Account => ({ sum: 0 }),
  queries: { sum: (state: Account) => state.sum },
}
const add = (state: Account, amount: number): number => (state.sum += amount)
const plain = defineStateMachine({ ...base, commands: { add } })
const extended = defineStateMachine({
  ...base,
  commands: { add, addTen: (state: Account) => add(state, 10) },
})

const healths = (group: MachineGroup) => MEMBERS.map(name => group.healthOf(name))
const versions = (group: MachineGroup) =>
  MEMBERS.map(name => group.members.get(name)!.status().runningVersion)
const HEALTHY = [null, null, null]
const refusal = (text: string) => ({
  code: 'ERR_NOT_SUPPORTED',
  outcome: 'refused',
  mayHaveRun: false,
  message: expect.stringContaining(text),
})

async function lead(group: MachineGroup, name: string): Promise<void> {
  const { world, lab } = group
  await world.run(2_000)
  const operator = await world.until(connectStateMachineGroup(lab.node('desk'), 'account', { address: name }))
  const { id } = (await world.until(operator.members())).find(member => member.name === name)!
  await world.until(operator.transferTo(id))
  await world.run(1_000)
  expect(group.leader).toBe(name)
}

async function deploy(group: MachineGroup, machine: StateMachine, names = MEMBERS): Promise<void> {
  for (const name of names) {
    await group.restart(name, machine)
    await group.world.run(3_000)
  }
}

describe('a new command', () => {
  it('is refused by any leader until the last member has it', async () => {
    const group = await MachineGroup.of(plain)
    const { world } = group
    const client = await group.connect(extended)
    expect(await group.failure(client.addTen())).toMatchObject({ code: 'ERR_NOT_FOUND', outcome: 'refused' })
    await deploy(group, extended, ['n1'])
    for (const leader of ['n1', 'n2']) {
      await lead(group, leader)
      const [before, refused, after] = [client.add(1), client.addTen(), client.add(1)]
      expect(await group.failure(refused)).toMatchObject(refusal('it is missing on n2, n3'))
      expect(await world.until(after)).toBe((await before) + 1)
    }
    await deploy(group, extended, ['n2'])
    await group.restart('n3', extended)
    expect(await world.until(client.addTen())).toBe(14)
    await world.run(3_000)
    expect(healths(group)).toEqual(HEALTHY)
  })

  it('waits for a member that is down, while the agreed ones run', async () => {
    const group = await MachineGroup.of(plain)
    const { world } = group
    const client = await group.connect(extended)
    await world.until(client.add(1))
    await deploy(group, extended, ['n1', 'n2'])
    await lead(group, 'n1')
    await group.kill('n3')
    await world.run(5_000)
    expect(await group.failure(client.addTen())).toMatchObject(refusal('n3 does not answer'))
    expect(await world.until(client.add(1))).toBe(2)
    await group.start('n3', extended)
    await world.run(5_000)
    expect(await world.until(client.addTen())).toBe(12)
  })
})

describe('a member that lacks an agreed command', () => {
  it('takes it from the group, so that a rolling restart removes it', async () => {
    const group = await MachineGroup.of(extended)
    const { world } = group
    const client = await group.connect(extended)
    await world.until(client.add(1))
    await deploy(group, plain, ['n2'])
    expect(await group.failure(client.addTen())).toMatchObject(refusal('it is missing on n2'))
    await deploy(group, plain, ['n1', 'n3'])
    expect(await group.failure(client.addTen())).toMatchObject({ code: 'ERR_NOT_FOUND', outcome: 'refused' })
    expect(await world.until(client.add(1))).toBe(2)
    expect(healths(group)).toEqual(HEALTHY)
  })

  it('stops at a call that it has missed, says so, and leaves the command to the others', async () => {
    const group = await MachineGroup.of(extended)
    const { world } = group
    const client = await group.connect(extended)
    await world.until(client.add(1))
    await group.kill('n3')
    await world.until(client.addTen())
    await group.start('n3', plain)
    await world.run(6_000)
    expect(healths(group)).toEqual([
      null,
      null,
      expect.stringMatching(/has run "addTen" .* lacks that command/),
    ])
    expect(await world.until(client.addTen())).toBe(21)
    await deploy(group, extended, ['n3'])
    await lead(group, 'n3')
    expect(await world.until(client.sum())).toBe(21)
    expect(healths(group)).toEqual(HEALTHY)
  })

  it('is not added', async () => {
    const group = await MachineGroup.of(extended)
    const { world } = group
    const client = await group.connect(extended)
    await world.until(client.add(1))
    const members = [...MEMBERS, 'n4']
    await group.start('n4', plain, { members })
    await world.run(3_000)
    expect(group.healthOf('n4')).toContain('its code lacks the command addTen')
    expect(await world.until(client.addTen())).toBe(11)
    await group.restart('n4', extended, { members })
    await world.run(4_000)
    expect(group.healthOf('n4')).toBeNull()
  })
})

describe('a scheduled command that not all members have', () => {
  const later = (_state: Account, afterMs: number, { schedule }: StateMachineContext): void =>
    schedule('addTen', undefined, { afterMs })
  const without = defineStateMachine({ ...base, commands: { add, later } })
  const whole = defineStateMachine({ ...base, commands: { ...extended.commands, later } })

  it('waits, stops nobody, and runs once when they have it again', async () => {
    const group = await MachineGroup.of(whole)
    const { world } = group
    const client = await group.connect(whole)
    await world.until(client.later(5_000))
    await deploy(group, without)
    expect([await world.until(client.add(1)), healths(group)]).toEqual([1, HEALTHY])
    expect(group.events('n1', 'machine.scheduled-held').at(-1)).toContain('addTen')
    await deploy(group, whole)
    expect([await world.until(client.sum()), healths(group)]).toEqual([11, HEALTHY])
  })

  it.each([
    [['n1'], ['n1']],
    [MEMBERS, ['n1', 'n2']],
  ])('waits too if it is overdue, and of %j, %j start without it', async (members, back) => {
    const group = await MachineGroup.empty()
    const { world } = group
    for (const name of members) await group.start(name, whole, { members })
    const client = await group.connect(whole, { members })
    await world.until(client.later(5_000))
    await world.until(Promise.all([...group.members.values()].map(member => member.close())))
    // The leader's questions to it get no answer, and no refusal either.
    group.cutOff('n3')
    await world.run(10_000)
    const added = client.add(1)
    for (const name of back) await group.start(name, without, { members })
    expect(await world.until(added)).toBe(1)
    await world.run(3_000)
    expect(back.map(name => group.members.get(name)!.status().fault)).toEqual(back.map(() => null))
  })

  it('is not lost while a member that could confirm it is down', async () => {
    const group = await MachineGroup.of(without)
    const { world } = group
    const client = await group.connect(without)
    await deploy(group, whole, ['n1', 'n2'])
    await group.kill('n3')
    await world.until(client.later(100))
    await world.run(3_000)
    await group.start('n3', whole)
    await world.run(5_000)
    expect([await world.until(client.sum()), healths(group)]).toEqual([10, HEALTHY])
  })
})

describe('a migration', () => {
  const secondWith = (migrate: (former: Account) => { cents: number }) =>
    defineStateMachine({
      name: 'account',
      version: 2,
      initial: () => ({ cents: 0 }),
      commands: { add: (state, amount: number) => (state.cents += 100 * amount) / 100 },
      queries: { sum: state => state.cents / 100 },
      upgrade: { from: plain, migrate },
    })
  const mended = secondWith(({ sum }) => ({ cents: 100 * sum }))
  /** It spoils its argument before it throws. */
  const broken = secondWith(former => {
    const { sum } = former
    former.sum = Number.NaN
    if (sum < 0) throw new Error('in debt')
    return { cents: 100 * sum }
  })
  const FAILED = expect.stringMatching(/goes on with version 1, .* version 2 failed .*\(in debt\)/)

  async function failedGroup() {
    const group = await MachineGroup.of(plain)
    const client = await group.connect(plain)
    await group.world.until(client.add(-5))
    await deploy(group, broken)
    expect(healths(group)).toEqual([FAILED, FAILED, FAILED])
    expect(await group.world.until(client.add(1))).toBe(-4)
    return { group, client, world: group.world }
  }

  it('that fails leaves the old version serving, and the way back open', async () => {
    const { group, client, world } = await failedGroup()
    expect(group.events('n1', 'machine.upgrade-failed')).toEqual([FAILED])
    await group.kill('n1')
    await group.start('n1', plain)
    await deploy(group, plain, ['n2', 'n3'])
    expect(await world.until(client.add(1))).toBe(-3)
    expect(healths(group)).toEqual(HEALTHY)
  })

  it.each([[['n1']], [MEMBERS]])(
    'is tried first, too, when %j were killed and have no snapshot',
    async members => {
      const group = await MachineGroup.empty()
      const { world } = group
      const startAll = async (machine: StateMachine) => {
        for (const name of [...group.members.keys()]) await group.kill(name)
        for (const name of members) await group.start(name, machine, { members })
        await world.run(4_000)
        return world.until((await group.connect(plain, { members })).add(-5))
      }
      await startAll(plain)
      expect(await startAll(broken)).toBe(-10)
      expect(members.map(name => group.healthOf(name))).toEqual(members.map(() => FAILED))
      expect(await startAll(plain)).toBe(-15)
    },
  )

  it('that has failed for a long time is not repeated as often by a replay', async () => {
    let trials = 0
    const counted = secondWith(() => {
      throw new Error(`trial ${++trials}`)
    })
    const options = { members: ['n1'] }
    const group = await MachineGroup.empty()
    await group.start('n1', plain, options)
    const client = await group.connect(plain, options)
    await group.restart('n1', counted, options)
    while (trials < 5) {
      await group.world.until(client.add(1))
      await group.world.run(61_000)
    }
    await group.kill('n1')
    trials = 0
    await group.start('n1', counted, options)
    await group.world.run(3_000)
    expect(group.healthOf('n1')).toContain('(trial 1)')
  })

  it('that never ends counts as failed', async () => {
    const group = await MachineGroup.of(plain)
    const client = await group.connect(plain)
    const endless = secondWith(() => {
      for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
    })
    await deploy(group, { ...endless, timeLimitMs: 100 })
    expect(healths(group)).toEqual(MEMBERS.map(() => expect.stringContaining('did not end within 600 ms')))
    expect(await group.world.until(client.add(1))).toBe(1)
  })

  it('waits until it is mended on every member', async () => {
    const { group, client, world } = await failedGroup()
    await deploy(group, mended, ['n1', 'n2'])
    await lead(group, 'n1')
    await world.run(70_000)
    expect([versions(group), healths(group)]).toEqual([
      [1, 1, 1],
      [null, null, FAILED],
    ])
    await deploy(group, mended, ['n3'])
    expect([versions(group), healths(group)]).toEqual([[2, 2, 2], HEALTHY])
    expect(await world.until(client.add(1))).toBe(-3)
  })

  it('is tried again after a command has mended the state', async () => {
    const { group, client, world } = await failedGroup()
    await world.until(client.add(10))
    await world.run(62_000)
    expect([versions(group), healths(group)]).toEqual([[2, 2, 2], HEALTHY])
    expect(await world.until(client.sum())).toBe(6)
  })

  it('gets its turn among the commands of busy clients, which never see it fail', async () => {
    const group = await MachineGroup.of(plain)
    const { world } = group
    const clients = [await group.connect(plain), await group.connect(plain)]
    await deploy(group, mended, ['n1', 'n2'])
    await lead(group, 'n1')
    await group.restart('n3', mended)
    let count = 0
    const work = clients.map(async client => {
      for (let left = 20_000; left > 0 && versions(group).includes(1); left--, count++) await client.add(1)
    })
    await world.until(Promise.all(work))
    expect(versions(group)).toEqual([2, 2, 2])
    expect(await world.until(clients[0]!.sum())).toBe(count)
  })
})
