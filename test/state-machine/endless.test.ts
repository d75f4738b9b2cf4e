import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { PROC_UNAVAIL, RpcStatusError } from '../../src/distributed/rpc/index.ts'
import { defineStateMachine, type StateMachine, Table } from '../../src/distributed/state-machine/index.ts'
import { MachineService } from '../../src/distributed/state-machine/member/service.ts'
import { checkStateMachine } from '../../src/entry/testing.ts'
import { endGroupsAfterEach, MachineGroup, MEMBERS } from './group.ts'

endGroupsAfterEach()

/** Sleeps, so that it spares the processor. */
function forever(): never {
  for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
}

const counterWith = (halfway: () => void) =>
  defineStateMachine({
    name: 'counter',
    timeLimitMs: 400,
    initial: () => ({ count: 0 }),
    commands: {
      add: state => ++state.count,
      addTwo(state) {
        state.count++
        halfway()
        return ++state.count
      },
    },
    queries: { count: state => state.count, stuck: forever },
  })

/** As on real machines, where computing takes time. */
async function groupThatComputes(machine: StateMachine): Promise<MachineGroup> {
  const group = await MachineGroup.empty()
  for (const name of MEMBERS) {
    Object.assign(group.lab.node(name).runtime, { processorUsage: () => ({ user: 0, system: 0 }) })
    await group.start(name, machine)
  }
  return group
}

/** Members answer that procedure as 0.7.0 does, so clients ask as 0.7.0 does. */
function withoutTimedQueries(): void {
  const missing = RpcStatusError.accepted(PROC_UNAVAIL)
  const spy = vi.spyOn(MachineService.prototype, 'timedQueries').mockRejectedValue(missing)
  onTestFinished(() => spy.mockRestore())
}

describe('an endless call of a state machine', () => {
  it('fails alone if it is a query', async () => {
    const counter = counterWith(forever)
    const group = await MachineGroup.of(counter)
    const client = await group.connect(counter)
    await group.world.until(client.add())
    const { leader } = group
    const [before, stuck, after] = await group.world.until(
      Promise.allSettled([client.count(), client.stuck(), client.count()]),
    )
    expect([before, after]).toMatchObject([{ value: 1 }, { value: 1 }])
    expect(stuck).toMatchObject({
      reason: { code: 'ERR_TIMED_OUT', message: 'the query counter.stuck did not end within 200 ms' },
    })
    expect(await group.world.until(client.add())).toBe(2)
    expect(group.leader).toBe(leader)
    expect(group.events(leader, 'machine.endless-query')).toEqual([expect.stringContaining('counter.stuck')])
    expect(MEMBERS.map(name => group.healthOf(name))).toEqual([null, null, null])
  })

  it('leaves no trace in the rows that a query has read', async () => {
    const seats = defineStateMachine({
      name: 'seats',
      timeLimitMs: 400,
      initial: () => new Table([['a', { sold: 0 }]]),
      commands: { sell: rows => ++rows.get('a')!.sold },
      queries: {
        stuck(rows) {
          rows.get('a')!.sold = 100
          forever()
        },
      },
    })
    const group = await MachineGroup.of(seats)
    const client = await group.connect(seats)
    expect(await group.failure(client.stuck())).toMatchObject({ code: 'ERR_TIMED_OUT' })
    expect(await group.world.until(client.sell())).toBe(1)
  })

  it('is not taken to the next leader if it is a query that costs the first one', async () => {
    let runs = 0
    const stuck = (): never => {
      // In virtual time, only a pause makes the leader miss its heartbeats.
      if (++runs === 2) void group.lab.happen(`pause ${group.leader}`)
      return forever()
    }
    const counter = defineStateMachine({ ...counterWith(forever), timeLimitMs: 1_000, queries: { stuck } })
    const group = await groupThatComputes(counter)
    const client = await group.connect(counter)
    await group.world.until(client.add())
    const { leader } = group
    const failure = client.stuck().catch(error => error)
    await group.world.run(100)
    expect(await group.world.until(client.add())).toBe(2)
    await group.world.until(group.lab.happen(`continue ${leader}`))
    expect(await group.world.until(failure)).toMatchObject({
      message: 'the query counter.stuck did not end within 500 ms',
    })
    expect([runs, group.leader === leader]).toEqual([2, false])
  })

  it.each([
    ['the same query', () => 0, {}],
    ['different arguments', (at: number) => at, {}],
    ['queries that wait', (at: number) => at, { changedFrom: 0 }],
  ])('gets little of the time of a leader from many clients with %s', async (_, argumentAt, options) => {
    let runs = 0
    const stuck = (_state: unknown, _at: number): number => {
      runs++
      return forever()
    }
    const counter = defineStateMachine({ ...counterWith(forever), timeLimitMs: 600, queries: { stuck } })
    const group = await groupThatComputes(counter)
    const writer = await group.connect(counter)
    const clients = []
    for (let left = 6; left > 0; left--) clients.push(await group.connect(counter))
    const calls = clients.map((client, at) => client.stuck(argumentAt(at), { ...options, timeoutMs: 200 }))
    const ends = await group.world.until(Promise.allSettled(calls))
    expect(ends).toMatchObject(clients.map(() => ({ reason: { code: 'ERR_TIMED_OUT' } })))
    expect(runs).toBeLessThanOrEqual(2)
    expect(await group.world.until(writer.add())).toBe(1)
  })

  it.each(['today', '0.7.0'])(
    'blocks no second member while it blocks one, with a client of %s',
    async age => {
      let runs = 0
      const stuck = (): never => {
        if (++runs === 2) void group.lab.happen(`pause ${group.leader}`)
        return forever()
      }
      const counter = defineStateMachine({ ...counterWith(forever), timeLimitMs: 4_000, queries: { stuck } })
      if (age === '0.7.0') withoutTimedQueries()
      const group = await groupThatComputes(counter)
      const [first, second] = [await group.connect(counter), await group.connect(counter)]
      const { leader } = group
      const failures = [first.stuck().catch(error => error)]
      await group.world.run(100)
      expect(await group.world.until(second.add())).toBe(1)
      failures.push(second.stuck().catch(error => error))
      await group.world.run(2_000)
      expect(MEMBERS.filter(name => group.events(name, 'machine.endless-query').length > 0)).toEqual([leader])
      await group.world.until(group.lab.happen(`continue ${leader}`))
      const error = { message: 'the query counter.stuck did not end within 2000 ms' }
      expect(await group.world.until(Promise.all(failures))).toMatchObject([error, error])
    },
  )

  it.each(['today', '0.7.0'])('is not a query that is only slow, with a client of %s', async age => {
    const slow = (): string => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600)
    const counter = defineStateMachine({ ...counterWith(forever), timeLimitMs: 20_000, queries: { slow } })
    if (age === '0.7.0') withoutTimedQueries()
    const group = await groupThatComputes(counter)
    const client = await group.connect(counter)
    expect(await group.world.until(client.slow())).toBe('timed-out')
    await group.world.until(group.lab.happen(`pause ${MEMBERS.find(name => name !== group.leader)}`))
    expect(await group.world.until(client.slow())).toBe('timed-out')
  })

  it('fails a query that waits, unless it was held up only once', async () => {
    let stalls = 0
    const count = (state: { count: number }): number => (stalls-- > 0 ? forever() : state.count)
    const counter = defineStateMachine({ ...counterWith(forever), queries: { count } })
    const group = await MachineGroup.of(counter)
    const { world } = group
    const client = await group.connect(counter)
    const changeAfter = async (stallCount: number): Promise<unknown> => {
      const changedFrom = await world.until(client.count())
      const waiting = client.count(undefined, { changedFrom }).catch(error => error.message)
      await world.run(100)
      stalls = stallCount
      await world.until(client.add())
      return world.until(waiting)
    }
    expect([await changeAfter(1), await changeAfter(1)]).toEqual([1, 2])
    expect(await changeAfter(2)).toContain('needs more than 200 ms, which is too slow for changedFrom')
  })

  it('keeps no answer from the queries that wait before and after it', async () => {
    const count = (state: { count: number }, at: number): number =>
      at === 1 && state.count > 0 ? forever() : state.count + at
    const counter = defineStateMachine({ ...counterWith(forever), queries: { count } })
    const group = await MachineGroup.of(counter)
    const client = await group.connect(counter)
    const waiting = [0, 1, 2].map(at => client.count(at, { changedFrom: at }).catch(error => error.code))
    await group.world.run(100)
    await group.world.until(client.add())
    expect(await group.world.until(Promise.all(waiting))).toEqual([1, 'ERR_TIMED_OUT', 3])
  })

  it('is named by the check, also if only a group meets it', async () => {
    const counter = counterWith(() => {})
    const count = (): number => (new Error().stack!.includes('/check/ledger.ts') ? forever() : 0)
    const late = defineStateMachine({ ...counter, queries: { count } })
    await expect(checkStateMachine(late, { seeds: 1, timeoutMs: 10_000 })).rejects.toThrow(
      'the query count() does not end within its time limit',
    )
  })

  it('is named with the same entry by followers that apply it among other entries', async () => {
    const counter = counterWith(forever)
    const group = await MachineGroup.of(counter)
    const client = await group.connect(counter)
    for (let left = 3; left > 0; left--) await group.world.until(client.add())
    const entry = /"addTwo" \(entry \d+\)/.exec((await group.failure(client.addTwo())).message)![0]
    await group.restart(MEMBERS.find(name => name !== group.leader)!, counter)
    await group.world.run(2_000)
    for (const name of MEMBERS) expect(group.healthOf(name)).toContain(entry)
  })

  it('is named if it is a command, also after a restart, and mended code runs it whole', async () => {
    const [counter, mended] = [counterWith(forever), counterWith(() => {})]
    const group = await MachineGroup.of(counter)
    const client = await group.connect(counter)
    await group.world.until(client.add())
    const named = /the command "addTwo" \(entry \d+\) of the state machine counter did not end within 400 ms/
    const error = await group.failure(client.addTwo())
    expect(error).toMatchObject({ code: 'ERR_MODULE_FAULT', mayHaveRun: true })
    expect(error.message).toMatch(named)
    await group.restart('n1', counter)
    expect((await group.failure(client.count())).message).toMatch(named)
    await group.world.run(2_000)
    for (const name of MEMBERS) {
      expect(group.members.get(name)!.status()).toMatchObject({ fault: 'endless', hasLeader: true })
      expect(group.healthOf(name)).toMatch(named)
      expect(group.events(name, 'machine.fault')[0]).toMatch(named)
    }
    for (const name of MEMBERS) await group.restart(name, mended)
    expect(await group.world.until(client.add())).toBe(4)
  })
})
