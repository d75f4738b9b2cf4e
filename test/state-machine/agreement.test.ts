/** A group commits only what all its members can run. */
import { describe, expect, it } from 'vitest'
import type { StateMachine } from '../../src/distributed/state-machine/definition.ts'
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
