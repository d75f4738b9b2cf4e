/** Where undo, tables, scheduled commands, snapshots and upgrades meet. */
import { describe, expect, it } from 'vitest'
import { defineStateMachine, Table } from '../../src/distributed/state-machine/index.ts'
import { checkStateMachine } from '../../src/entry/testing.ts'
import { endGroupsAfterEach, MachineGroup, MEMBERS, upTo } from './group.ts'

endGroupsAfterEach()

type Rows = Table<number, { lot: number; rings: number }>

const commands = {
  ring({ rows }: { rows: Rows }, id: number) {
    rows.get(id)!.rings++
    if (id % 5 === 0) throw new Error('halfway')
  },
}
const queries = {
  rows: ({ rows }: { rows: Rows }) => [...rows],
  scribble({ rows }: { rows: Rows }) {
    rows.set(-1, { lot: 0, rings: 0 })
    rows.clear()
  },
}
const lottery = defineStateMachine({
  name: 'lottery',
  initial: () => ({ lastId: 0, rows: new Table() as Rows }),
  commands: {
    ...commands,
    draw(state, fails: boolean, { random, schedule }) {
      const lot = random()
      state.rows.set(++state.lastId, { lot, rings: 0 })
      schedule('ring', state.lastId, { afterMs: 50 })
      if (fails) throw new Error('halfway')
      return lot
    },
    drop: ({ rows }, id: number) => rows.delete(id),
  },
  queries,
})

describe('a table', () => {
  it('has the same rows on all members after throws, writing queries, restarts and a migration', async () => {
    const options = { snapshotBytes: 2_048 }
    const group = await MachineGroup.of(lottery, options)
    const { world } = group
    const client = await group.connect(lottery)
    const lots: number[] = []
    for (const step of upTo(90)) {
      if (step % 4 === 3) await group.failure(client.draw(true))
      else lots.push(await world.until(client.draw(false)))
      await world.until(client.scribble())
      if (step % 30 === 17) await group.restart(MEMBERS[(step - 17) / 30]!, lottery, options)
    }
    await world.run(1_000)
    await world.until(client.drop(1))
    const due = lots.map((lot, at) => [at + 1, { lot, rings: (at + 1) % 5 === 0 ? 0 : 1 }] as const).slice(1)
    expect(await world.until(client.rows())).toEqual(due)

    const doubling = (isBroken: boolean) =>
      defineStateMachine({
        name: 'lottery',
        version: 2,
        initial: () => ({ rows: new Table() as Rows, copy: new Table() as Rows }),
        commands,
        queries: { ...queries, copy: ({ copy }) => [...copy] },
        upgrade: {
          from: lottery,
          migrate({ rows }) {
            for (const row of rows.values()) row.rings *= 2
            if (isBroken) throw new Error('halfway')
            return { rows, copy: new Table(rows) }
          },
        },
      })
    for (const name of MEMBERS) await group.restart(name, doubling(true), options)
    await world.run(3_000)
    expect(await world.until(client.rows())).toEqual(due)

    const next = doubling(false)
    for (const name of MEMBERS) await group.restart(name, next, options)
    await world.run(3_000)
    const later = await group.connect(next)
    await group.failure(later.ring(5))
    await world.until(later.ring(2))
    const doubled = due.map(([id, { lot, rings }]) => [id, { lot, rings: 2 * rings }])
    for (const _ of MEMBERS) {
      await group.restart(group.leader, next, options)
      expect(await world.until(later.copy())).toEqual(doubled)
      expect(await world.until(later.rows())).toEqual(doubled.with(0, [2, { lot: lots[1]!, rings: 3 }]))
    }
    await world.run(3_000)
    expect(MEMBERS.map(name => group.healthOf(name))).toEqual([null, null, null])
  })
})

describe('a command that schedules itself after 0 ms', () => {
  /** Ends the chain, so that a group whose time stands still fails its test. */
  const TURNS_MAX = 5_000
  const spinner = defineStateMachine({
    name: 'spinner',
    initial: () => ({ turns: 0, isOn: true }),
    commands: {
      turn(state, _: undefined, { schedule }) {
        if (state.isOn && ++state.turns < TURNS_MAX) schedule('turn', undefined, { afterMs: 0 })
      },
      stop(state) {
        state.isOn = false
        return state.turns
      },
    },
  })

  it.each([1, 3])('lets time pass and clients in, in a group of %d', async count => {
    const members = MEMBERS.slice(0, count)
    const group = await MachineGroup.empty()
    for (const name of members) await group.start(name, spinner, { members })
    const client = await group.connect(spinner, { members })
    await group.world.until(client.turn())
    await group.world.run(200)
    const turns = await group.world.until(client.stop())
    expect(turns).toBeGreaterThan(10)
    expect(turns).toBeLessThan(TURNS_MAX)
  })

  it('passes the check', async () => {
    const endless = defineStateMachine({
      name: 'spinner',
      initial: () => ({ turns: 0 }),
      commands: {
        turn(state, _: undefined, { schedule }) {
          state.turns++
          schedule('turn', undefined, { afterMs: 0 })
        },
      },
    })
    expect(await checkStateMachine(endless, { calls: { turn: () => undefined }, seeds: 1 })).toMatchObject({
      seeds: 1,
    })
  })
})
