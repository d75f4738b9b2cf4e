import { describe, expect, it } from 'vitest'
import { defineStateMachine } from '../../src/distributed/state-machine/index.ts'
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
    expect(MEMBERS.map(name => group.healthOf(name))).toEqual([null, null, null])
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
