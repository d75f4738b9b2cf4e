/** The group's time, scheduled commands, and queries that wait for a change. */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { defineStateMachine } from '../../src/distributed/state-machine/index.ts'
import { QueryRunner } from '../../src/distributed/state-machine/member/query-runner.ts'
import { endGroupsAfterEach, MachineGroup, MEMBERS, upTo } from './group.ts'

endGroupsAfterEach()

const DAY_MS = 86_400_000
const YEAR_MS = 365 * DAY_MS
type Rung = [id: number, lateMs: number]
let evaluations = 0

const definition = {
  name: 'alarms',
  initial: () => ({ rung: [] as Rung[] }),
}
const alarms = defineStateMachine({
  ...definition,
  commands: {
    now: (_state, _: undefined, { nowMs }) => nowMs,
    set(_state, [id, afterMs]: [number, number], { nowMs, schedule }) {
      schedule('ring', [id, nowMs + afterMs], { afterMs })
      if (id < 0) throw new RangeError('no such alarm')
    },
    ring(state, [id, dueMs]: [number, number], { nowMs }) {
      if (id === 13) throw new RangeError('the bell is broken')
      state.rung.push([id, nowMs - dueMs])
    },
    misuse: (_state, given: unknown[], { schedule }) => void Reflect.apply(schedule, null, given),
  },
  queries: {
    rung: state => state.rung,
    ids: state => state.rung.map(([id]) => id),
    summary: state => ({ count: state.rung.length, last: state.rung.at(-1)?.[0] }),
    has(state, id: number) {
      evaluations++
      return state.rung.some(([one]) => one === id)
    },
  },
})

async function begin(options = {}) {
  const group = await MachineGroup.of(alarms, options)
  return { group, world: group.world, client: await group.connect(alarms) }
}

function setClock(group: MachineGroup, name: string, errorMs: number): void {
  const trueMs = group.lab.node('desk').runtime.wallMs
  vi.spyOn(group.lab.node(name).runtime, 'wallMs').mockImplementation(() => trueMs() + errorMs)
}

const trueMs = (group: MachineGroup): number => group.lab.node('desk').runtime.wallMs()
const appliedOf = (group: MachineGroup): number => group.members.get(group.leader)!.status().applied

describe('scheduled commands', () => {
  it('run on time and in order, without a client, and not if their command threw', async () => {
    const { group, world, client } = await begin()
    const set = (id: number, afterMs: number) => client.set([id, afterMs]).catch(() => {})
    await world.until(
      Promise.all([set(1, 900), set(2, 250), set(3, 250), set(-1, 10), set(4, 0), set(-2, 0)]),
    )
    await world.until(client.close())
    await world.run(2_000)
    const rung = await world.until((await group.connect(alarms)).rung())
    expect(rung.map(([id]) => id)).toEqual([4, 2, 3, 1])
    expect(rung.filter(([, lateMs]) => lateMs < 0 || lateMs > 20)).toEqual([])
  })

  it('log nothing while they wait', async () => {
    const { group, world, client } = await begin()
    await world.until(client.set([1, DAY_MS]))
    await world.run(3_000)
    const applied = appliedOf(group)
    await world.run(20_000)
    expect(appliedOf(group)).toBe(applied)
  })

  it('run once through a failover, snapshots, a new member and a power-off of all', async () => {
    const options = { snapshotBytes: 2_048 }
    const { group, world, client } = await begin(options)
    for (const id of upTo(100)) await world.until(client.set([100 + id, 2_000 + 150 * id]))
    await world.run(3_000)
    await group.start('n4', alarms, { ...options, members: [...MEMBERS, 'n4'] })
    await world.run(2_000)
    await group.kill(group.leader)
    await world.run(3_000)
    for (const name of [...group.members.keys()]) await group.kill(name, 'power-off')
    await world.run(2_000)
    for (const name of [...MEMBERS, 'n4']) await group.start(name, alarms, options)
    await world.run(15_000)
    const rung = await world.until(client.rung())
    expect(rung.map(([id]) => id - 100)).toEqual(upTo(100))
    expect(rung.filter(([, lateMs]) => lateMs < 0)).toEqual([])
    expect([...group.members.keys()].map(name => group.healthOf(name))).toEqual([null, null, null, null])
  })

  it('run with the code of the next version', async () => {
    const { group, world, client } = await begin()
    const next = defineStateMachine({
      name: 'alarms',
      version: 2,
      initial: () => ({ sum: 0 }),
      commands: { ring: (state, [id]: [number]) => (state.sum += id) },
      queries: { sum: state => state.sum },
      upgrade: { from: alarms, migrate: () => ({ sum: 100 }) },
    })
    await world.until(client.set([7, 20_000]))
    for (const name of MEMBERS) await group.restart(name, next)
    await world.run(25_000)
    expect(await world.until((await group.connect(next)).sum())).toBe(107)
  })

  it('keep a version from starting that lacks them', async () => {
    const { group, world, client } = await begin()
    const upgrade = { from: alarms, migrate: (state: { rung: Rung[] }) => state }
    const next = defineStateMachine({ ...definition, version: 2, commands: { other() {} }, upgrade })
    await world.until(client.set([7, DAY_MS]))
    for (const name of MEMBERS) await group.restart(name, next)
    await world.run(5_000)
    expect(group.events(group.leader, 'machine.upgrade-failed').at(-1)).toContain('ring is still scheduled')
  })

  it('are logged if they throw, and the others go on', async () => {
    const { group, world, client } = await begin()
    await world.until(Promise.all([13, 13, 14].map(id => client.set([id, 100]))))
    await world.run(1_000)
    expect(await world.until(client.ids())).toEqual([14])
    expect(group.events(group.leader, 'machine.scheduled-failed')).toEqual([
      expect.stringMatching(/ring failed at entry \d+: RangeError: the bell is broken; 1 more/),
    ])
  })

  it('refuse a wrong name or time at once', async () => {
    const { group, client } = await begin()
    for (const [given, text] of [
      [['rinng', 1, { afterMs: 1 }], 'has no command "rinng"; did you mean "ring"?'],
      [['ids', 1, { afterMs: 1 }], 'has no command "ids"'],
      [['ring', { afterMs: 1 }], 'must be { afterMs }'],
      [['ring', 1, 500], 'must be { afterMs }'],
      [['ring', 1, { afterMs: Number.NaN }], 'must be { afterMs }'],
      [['ring', 1, { afterMs: 1, everyMs: 1 }], 'must be { afterMs }'],
    ] as const)
      expect((await group.failure(client.misuse([...given]))).message).toContain(text)
  })
})

describe("the group's time", () => {
  it.each([YEAR_MS, -YEAR_MS])('ignores a leader whose clock is off by %d ms', async errorMs => {
    const { group, world, client } = await begin()
    await world.until(Promise.all([client.set([1, 65_000]), client.set([2, DAY_MS])]))
    setClock(group, group.leader, errorMs)
    await world.run(70_000)
    expect(Math.abs((await world.until(client.now())) - trueMs(group))).toBeLessThan(50)
    expect(await world.until(client.ids())).toEqual([1])
  })

  it("ignores the founder's wrong clock", async () => {
    const group = await MachineGroup.empty()
    setClock(group, 'n1', YEAR_MS)
    for (const name of MEMBERS) await group.start(name, alarms)
    const nowMs = await group.world.until((await group.connect(alarms)).now())
    expect(Math.abs(nowMs - trueMs(group))).toBeLessThan(50)
  })

  it.each([3, 2])('is right at the first command after a long stop, when %d members return', async count => {
    const { group, world, client } = await begin()
    await world.until(client.set([1, DAY_MS]))
    for (const name of MEMBERS) await world.until(group.members.get(name)!.close())
    for (const name of MEMBERS) setClock(group, name, 2 * DAY_MS)
    const first = client.now()
    for (const name of MEMBERS.slice(0, count)) await group.start(name, alarms)
    expect(Math.abs((await world.until(first)) - trueMs(group) - 2 * DAY_MS)).toBeLessThan(2_000)
    expect(await world.until(client.ids())).toEqual([1])
  })

  it('in a group of one ignores a brief step, follows a lasting one, and goes on when that is undone', async () => {
    const group = await MachineGroup.empty()
    const { world } = group
    await group.start('n1', alarms, { members: ['n1'] })
    const client = await group.connect(alarms, { members: ['n1'] })
    const yearsAhead = async (errorMs: number, forMs: number): Promise<number> => {
      setClock(group, 'n1', errorMs)
      await world.run(forMs)
      return Math.round(Math.abs((await world.until(client.now())) - trueMs(group)) / 100) / (YEAR_MS / 100)
    }
    expect(await yearsAhead(YEAR_MS, 20_000)).toBe(0)
    expect(await yearsAhead(0, 1_000)).toBe(0)
    expect(await yearsAhead(YEAR_MS, 70_000)).toBe(1)
    expect(await yearsAhead(0, 20_000)).toBe(1)
    await world.until(client.set([1, 5_000]))
    await group.restart('n1', alarms, { members: ['n1'] })
    await world.run(4_000)
    expect(await world.until(client.ids())).toEqual([])
    await world.run(2_500)
    expect(await world.until(client.ids())).toEqual([1])
  })
})

describe('changedFrom', () => {
  it('gives the first answer that differs, and holds up no other call', async () => {
    const { world, client } = await begin()
    const waiting = client.summary(undefined, { changedFrom: { last: undefined, count: 0 } })
    expect(await world.until(client.ids(undefined, { changedFrom: [9] }))).toEqual([])
    await world.until(client.set([1, 40_000]))
    expect(await world.until(client.has(1))).toBe(false)
    expect(await world.until(waiting, 60_000)).toEqual({ count: 1, last: 1 })
  })

  it('evaluates equal queries once for each batch, and never while nothing happens', async () => {
    const { group, world, client } = await begin()
    const waiting = Promise.all(upTo(2_000).map(() => client.has(1, { changedFrom: false })))
    await world.run(3_000)
    const applied = appliedOf(group)
    evaluations = 0
    await world.run(20_000)
    expect([evaluations, appliedOf(group)]).toEqual([0, applied])
    await world.until(client.set([1, 100]))
    expect(new Set(await world.until(waiting))).toEqual(new Set([true]))
    expect(evaluations).toBe(2)
  })

  it('evaluates different queries in a few watched runs, and answers only those that changed', async () => {
    const { world, client } = await begin()
    const changed: number[] = []
    for (const id of upTo(1_000))
      client.has(id, { changedFrom: false }).then(
        () => changed.push(id),
        () => {},
      )
    await world.run(3_000)
    const runs = vi.spyOn(QueryRunner.prototype, 'waitingReplies')
    onTestFinished(() => runs.mockRestore())
    evaluations = 0
    await world.until(Promise.all([1, 300, 999].map(id => client.set([id, 0]))))
    await world.run(1_000)
    expect(changed).toEqual([1, 300, 999])
    expect(evaluations).toBeGreaterThanOrEqual(1_000)
    expect(runs.mock.calls.length).toBeLessThan(evaluations / 20)
  })

  it.each(['killed', 'powered off', 'cut off'])('lasts when the leader is %s', async fate => {
    const { group, world, client } = await begin()
    const waiting = client.has(1, { changedFrom: false })
    await world.until(client.set([1, 4_000]))
    await world.run(1_000)
    if (fate === 'cut off') group.lab.setPartition([['n1'], ['n2', 'n3', 'n4', 'desk', 'hub']])
    else await group.kill('n1', fate === 'killed' ? 'kill' : 'power-off')
    expect(await world.until(waiting, 8_000)).toBe(true)
  })

  it('ends at its timeout, at its signal and with its client, also at the leader', async () => {
    const { group, world, client } = await begin()
    const other = await group.connect(alarms)
    const ending = new AbortController()
    const failures = [
      client.has(1, { changedFrom: false, timeoutMs: 500 }),
      client.has(2, { changedFrom: false, signal: ending.signal }),
      other.has(3, { changedFrom: false }),
    ].map(call => call.catch(error => error.message))
    await world.run(1_000)
    ending.abort()
    await world.until(other.close())
    expect(await world.until(Promise.all(failures))).toEqual([
      'alarms.has: no other answer than changedFrom within 500 ms',
      'alarms.has: the caller cancelled it',
      'alarms.has: the client is closed',
    ])
    await world.run(100)
    evaluations = 0
    await world.until(client.now())
    expect(evaluations).toBe(0)
  })

  it('is refused by a command', async () => {
    const { group, client } = await begin()
    // @ts-expect-error
    expect((await group.failure(client.now(undefined, { changedFrom: 0 }))).message).toContain(
      'alarms.now() is a command, so it takes no changedFrom',
    )
  })
})
