/** What a member repeats when it starts again, in virtual time. */
import { beforeEach, describe, expect, it, vi } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { defineStateMachine } from '../../src/distributed/state-machine/index.ts'
import { MachineV1Client, MemberAction } from '../../src/distributed/state-machine/machine-types.ts'
import { endGroupsAfterEach, MachineGroup, MEMBERS, upTo } from './group.ts'

const engine = vi.hoisted(() => ({ ENGINE: '' }))
vi.mock('../../src/distributed/host/engine.ts', () => engine)

endGroupsAfterEach()

const work = { commands: 0, walks: 0 }
const resetWork = (): void => void Object.assign(work, { commands: 0, walks: 0 })
beforeEach(() => {
  resetWork()
  engine.ENGINE = 'Node.js 26'
})

/** @param step - stands for what an engine computes @param bytes - the size of the state */
function counter(step: number, bytes = 0) {
  const ballast = new Uint8Array(bytes)
  return defineStateMachine({
    name: 'counter',
    initial: () => ({ sum: 0 }),
    commands: {
      add(state) {
        work.commands++
        state.sum += step
      },
    },
    queries: { sum: state => state.sum },
    snapshot: {
      save({ sum }) {
        work.walks++
        return [Buffer.from(`${sum}`), ballast]
      },
      restore([sum]) {
        work.walks++
        return { sum: Number(Buffer.from(sum!)) }
      },
    },
  })
}

const [former, later] = [counter(1), counter(1.5)]

async function start(names: string[], machine = former, group?: MachineGroup) {
  group ??= await MachineGroup.empty({ n4: { services: { witness: { directory: '/votes' } } } })
  const members = names
  for (const name of names) await group.start(name, machine, { members })
  const client = await group.connect(machine, { members })
  const { world } = group
  return {
    group,
    client,
    add: (count: number) => world.until(Promise.all(upTo(count).map(() => client.add()))),
    sum: () => world.until(client.sum()),
    stop: (...some: string[]) => world.until(Promise.all(some.map(name => group.members.get(name)!.close()))),
  }
}

const snapshotsOf = async ({ world, lab }: MachineGroup, name: string): Promise<string[]> =>
  (await world.until(lab.node(name).disk.list('/data'))).filter(file => file.includes('snap'))

/** Starts the members with code that computes otherwise. @returns the sum, which no replay may have changed */
async function sumAfterUpgrade(group: MachineGroup, names: string[]): Promise<number> {
  const { sum } = await start(names, later, group)
  await group.world.run(3_000)
  expect(names.map(name => group.healthOf(name))).toEqual(names.map(() => null))
  return sum()
}

async function withQuorumDevice() {
  const pair = await start(['n1', 'n2'])
  const { world, lab } = pair.group
  const rpc = await world.until(
    RpcClient.connect(lab.node('desk'), { address: 'n1', port: 7386, transport: 'tcp' }),
  )
  const request = { wish: MemberAction.SET_WITNESS, name: '', address: 'n4', port: 0 }
  expect(await world.until(new MachineV1Client(rpc).changeMembers(request))).toBe('')
  rpc.close()
  await world.run(1_000)
  return pair
}

describe('after a clean stop, no command is replayed', () => {
  it('by a single member, which writes no snapshot unless a command has run', async () => {
    const { group, add, sum, stop } = await start(['n1'])
    await sum()
    await group.restart('n1', former, { members: ['n1'] })
    expect(await snapshotsOf(group, 'n1')).toEqual([])
    await add(5)
    await stop('n1')
    const saved = await snapshotsOf(group, 'n1')
    expect(await sumAfterUpgrade(group, ['n1'])).toBe(5)
    await stop('n1')
    expect(await snapshotsOf(group, 'n1')).toEqual(saved)
  })

  it.each([
    [[['n1', 'n2', 'n3']]],
    [[['n1'], ['n2'], ['n3']]],
    [[['n3'], ['n2'], ['n1']]],
    [[['n2', 'n3'], ['n1']]],
  ])('by three busy members that stop in the order %j', async order => {
    const { group, client, stop } = await start(MEMBERS)
    const over = new AbortController()
    let answered = 0
    const calling = async (): Promise<void> => {
      for (;;) await client.add(undefined, { signal: over.signal }).then(() => answered++)
    }
    const ended = calling().catch(() => {})
    await group.world.run(20)
    for (const names of order) await stop(...names)
    over.abort()
    await group.world.until(ended)
    expect(answered).toBeGreaterThan(3)
    // The call in doubt may have run before the stop, or may run for the first time now.
    expect([0, 1, 1.5]).toContain((await sumAfterUpgrade(group, MEMBERS)) - answered)
  })

  it('by a member whose scheduled commands never end', async () => {
    const ticking = defineStateMachine({
      name: 'ticking',
      initial: () => ({}),
      commands: {
        tick: (_state, _: undefined, { schedule }) => void schedule('tick', undefined, { afterMs: 0 }),
      },
    })
    const group = await MachineGroup.empty()
    const member = await group.start('n1', ticking, { members: ['n1'] })
    await group.world.until((await group.connect(ticking, { members: ['n1'] })).tick())
    await group.world.until(member.close())
    expect(await snapshotsOf(group, 'n1')).toHaveLength(1)
  })

  it('in a rolling restart, nor by a member that joins afterwards', async () => {
    const { group, add, sum } = await start(MEMBERS)
    await add(5)
    for (const name of MEMBERS) await group.restart(name, later)
    resetWork()
    await group.start('n4', later, { members: [...MEMBERS, 'n4'] })
    await group.world.run(3_000)
    expect([await sum(), work.commands, group.healthOf('n4')]).toEqual([5, 0, null])
  })

  it.each([false, true])('by two members with a quorum device; one went on alone: %s', async isAlone => {
    const { group, add, stop } = await withQuorumDevice()
    if (isAlone) await group.kill('n2')
    await add(5)
    await stop(...group.members.keys())
    expect(await sumAfterUpgrade(group, ['n1', 'n2'])).toBe(5)
  })
})

it('a member that is cut off stops within two seconds, and saves nothing that no majority has seen', async () => {
  const { group, add, stop } = await start(MEMBERS)
  await add(5)
  group.cutOff('n1')
  const began = group.world.nowMs
  await stop('n1')
  expect(group.world.nowMs - began).toBeLessThan(2_100)
  expect(await snapshotsOf(group, 'n1')).toEqual([])
})

it('members that differ save nothing at their stop, so that mended code goes on', async () => {
  const group = await MachineGroup.empty()
  for (const [at, name] of MEMBERS.entries()) await group.start(name, counter(at))
  await group.world.until((await group.connect(former)).add())
  await group.world.until(Promise.all([...group.members.values()].map(member => member.close())))
  for (const name of MEMBERS) expect(await snapshotsOf(group, name)).toEqual([])
  const { sum } = await start(MEMBERS, counter(7), group)
  await group.world.run(3_000)
  expect(await sum()).toBe(7)
})

describe('after a kill', () => {
  const members = ['n1']

  /** A state gets commands so rarely that a digest follows each. */
  async function restartAfter(count: number, bytes = 1_000_000): Promise<typeof work> {
    const large = counter(1, bytes)
    const { group, add, sum } = await start(members, large)
    for (const _ of upTo(count)) {
      await add(1)
      await group.world.run(2_500)
    }
    await group.world.run(3_000)
    await group.kill('n1')
    resetWork()
    await group.start('n1', large, { members })
    expect(await sum()).toBe(count)
    await group.world.run(3_000)
    return { ...work }
  }

  it('a large state is walked no more often after many digests than after one', async () => {
    const first = await restartAfter(1)
    const late = await restartAfter(90)
    expect(late.walks).toBeLessThanOrEqual(first.walks)
    expect(late.commands).toBeLessThan(40)
  })

  it('a small state does not replay all of its comparisons either', async () => {
    expect((await restartAfter(600, 0)).commands).toBeLessThan(300)
  })

  it.each([0, 1_000_000])('a replay of %i bytes that differs names the engines', async bytes => {
    const { group, add } = await start(members, counter(1, bytes))
    for (const _ of upTo(3)) {
      await add(1)
      await group.world.run(3_000)
    }
    await group.kill('n1')
    engine.ENGINE = 'Node.js 28'
    await group.start('n1', counter(1.5, bytes), { members })
    await group.world.run(2_000)
    expect(group.healthOf('n1')).toMatch(/runs Node.js 28, and .* with Node.js 26.*stop them all cleanly/)
    await group.world.until(group.members.get('n1')!.close())
    engine.ENGINE = 'Node.js 26'
    const { sum, stop } = await start(members, counter(1, bytes), group)
    expect(await sum()).toBe(3)
    await stop('n1')
    engine.ENGINE = 'Node.js 28'
    expect(await sumAfterUpgrade(group, members)).toBe(3)
  })
})
