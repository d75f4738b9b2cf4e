/** How the calls of a state machine's client end, in virtual time. */
import { getEventListeners } from 'node:events'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import {
  connectStateMachine,
  defineStateMachine,
  type StateMachineClient,
} from '../../src/distributed/state-machine/index.ts'
import { type CommandsRequest, MachineV1Client } from '../../src/distributed/state-machine/machine-types.ts'
import type { World } from '../../src/entry/sim.ts'
import { endGroupsAfterEach, ledger, MachineGroup, MEMBERS, trap, upTo } from './group.ts'

endGroupsAfterEach()

const NOT_DONE = { name: 'RpcError', outcome: 'refused', mayHaveRun: false }
const UNKNOWN = { name: 'RpcError', outcome: 'unknown', mayHaveRun: true }

describe('a client of three members', () => {
  let group: MachineGroup
  let world: World
  let client: StateMachineClient<typeof ledger>
  const applied = (): number => group.members.get(group.leader)!.status().applied

  beforeEach(async () => {
    group = await MachineGroup.of(ledger)
    world = group.world
    client = await group.connect(ledger)
    await world.until(client.add(-1))
  })

  it('gets results and errors, and puts the calls of a turn into one entry', async () => {
    await world.run(1_000)
    const before = applied()
    const [failure, ...counts] = await world.until(
      Promise.all([client.fail().catch(error => error), ...upTo(300).map(item => client.add(item))]),
    )
    expect(applied() - before).toBeLessThanOrEqual(3)
    expect(counts).toEqual(upTo(300).map(at => at + 2))
    expect(failure).toMatchObject({ name: 'RangeError', message: 'sold out', code: 'SOLD_OUT' })
  })

  it('gets results that do not fit into one reply, and runs their commands once', async () => {
    const results = await world.until(Promise.all(upTo(6).map(() => client.fill(900_000))))
    expect(results.map(bytes => [bytes.length, bytes[0]])).toEqual(upTo(6).map(at => [900_000, at + 2]))
    expect(await world.until(client.items())).toHaveLength(7)
  })

  it('runs commands once and in order, although replies are lost and leaders fail', async () => {
    const calls: Promise<number>[] = []
    for (const how of ['kill', 'power-off', null] as const) {
      const { leader } = group
      trap.onAdd = () => group.cutOff(leader)
      for (const _ of upTo(20)) {
        calls.push(client.add(calls.length))
        await world.run(1)
      }
      if (how !== null) await group.kill(leader, how)
      await world.until(Promise.all(calls))
      group.lab.setPartition(null)
      if (how !== null) await group.start(leader, ledger)
      await world.run(2_000)
      expect(group.leader).not.toBe(leader)
    }
    expect(await Promise.all(calls)).toEqual(upTo(60).map(at => at + 2))
    expect(await world.until(client.items())).toEqual([-1, ...upTo(60)])
  })

  it('reads nothing stale from a leader that is cut off', async () => {
    const other = await group.connect(ledger, {}, 'n4')
    group.cutOff(group.leader, 'desk')
    await world.until(other.add(7))
    const read = client.items()
    await world.run(20)
    group.lab.setPartition(null)
    expect(await world.until(read)).toEqual([-1, 7])
  })

  it('learns in time which commands are not done, and which are unknown', async () => {
    trap.onAdd = () => group.cutOff('desk')
    const began = world.nowMs
    const sent = client.add(1, { timeoutMs: 2_000 }).catch(error => error)
    await world.run(100)
    const [unsent, query] = [
      client.add(2, { timeoutMs: 1_000 }),
      client.items(undefined, { timeoutMs: 1_500 }),
    ]
    expect(await group.failure(unsent)).toMatchObject({ ...NOT_DONE, code: 'ERR_TIMED_OUT' })
    expect(await group.failure(query)).toMatchObject({ ...NOT_DONE, code: 'ERR_TIMED_OUT' })
    expect(await world.until(sent)).toMatchObject({ ...UNKNOWN, code: 'ERR_TIMED_OUT' })
    expect(world.nowMs - began).toBeLessThan(2_050)
    group.lab.setPartition(null)
    await world.until(client.add(3))
    expect(await world.until(client.items())).toEqual([-1, 1, 3])
  })

  it('can trust its query after an unknown command, although the request arrives late', async () => {
    const commands = vi.spyOn(MachineV1Client.prototype, 'commands')
    onTestFinished(() => commands.mockRestore())
    commands.mockImplementationOnce(() => new Promise(() => {}))
    expect(await group.failure(client.add(1, { timeoutMs: 100 }))).toMatchObject(UNKNOWN)
    expect(await world.until(client.items())).toEqual([-1])
    await world.until(
      (commands.mock.contexts[0] as MachineV1Client).commands(commands.mock.calls[0]![0] as CommandsRequest),
    )
    expect(await world.until(client.items())).toEqual([-1])
  })

  it('has a session that other clients cannot guess', async () => {
    const place = { address: group.leader, port: 7386, transport: 'tcp' } as const
    const api = new MachineV1Client(await world.until(RpcClient.connect(group.lab.node('n4'), place)))
    const label = { machine: 'ledger', machineVersion: 1 }
    await world.until(Promise.all(upTo(applied() + 1).map(session => api.closeSession({ label, session }))))
    expect(group.members.get(group.leader)!.status().sessions).toBe(1)
  })

  it('is told that a majority is missing', async () => {
    for (const name of MEMBERS.filter(one => one !== group.leader)) await group.kill(name)
    await world.run(2_000)
    expect((await group.failure(client.add(1, { timeoutMs: 1_000 }))).message).toBe(
      'ledger.add: no answer within 1000 ms: no member leads: that needs a majority of members that can reach each other',
    )
  })

  it('knows that a command is not done while all members are stopped', async () => {
    for (const member of group.members.values()) await world.until(member.close())
    expect(await group.failure(client.add(1, { timeoutMs: 500 }))).toMatchObject(NOT_DONE)
  })

  it('ends calls at a signal, and leaves no listener on it', async () => {
    const stop = new AbortController()
    const { signal } = stop
    await world.until(Promise.all(upTo(20).map(() => client.items(undefined, { signal }))))
    expect(getEventListeners(signal, 'abort')).toEqual([])
    trap.onAdd = () => group.cutOff('desk')
    const sent = client.add(1, { signal }).catch(error => error)
    await world.run(100)
    const unsent = client.add(2, { signal }).catch(error => error)
    stop.abort('enough')
    const cancelled = { code: 'ERR_CONN_ABORTED', cause: 'enough' }
    expect(await sent).toMatchObject({ ...UNKNOWN, ...cancelled })
    expect(await unsent).toMatchObject({ ...NOT_DONE, ...cancelled })
    await expect(client.add(3, { signal })).rejects.toMatchObject({ ...NOT_DONE, ...cancelled })
  })

  it('takes a new session after the loss of its own, but never repeats a command in it', async () => {
    const place = { address: group.leader, port: 7386, transport: 'tcp' } as const
    const api = new MachineV1Client(await world.until(RpcClient.connect(group.lab.node('n4'), place)))
    const endSessions = async (): Promise<void> => {
      const label = { machine: 'ledger', machineVersion: 1 }
      const { session } = commands.mock.lastCall![0] as CommandsRequest
      await world.until(api.closeSession({ label, session }))
    }
    const commands = vi.spyOn(MachineV1Client.prototype, 'commands')
    onTestFinished(() => commands.mockRestore())
    await world.until(client.fail().catch(() => {}))
    await endSessions()
    expect(await world.until(client.add(1))).toBe(2)
    trap.onAdd = () => group.cutOff('desk')
    const lost = client.add(2, { timeoutMs: 60_000 }).catch(error => error)
    await world.run(11_000)
    await endSessions()
    group.lab.setPartition(null)
    expect(await world.until(lost)).toMatchObject({ ...UNKNOWN, message: expect.stringContaining('session') })
    expect(await world.until(client.items())).toEqual([-1, 1, 2])
  })

  it('refuses what is no option, and a call too many', async () => {
    const add = client.add as (...all: unknown[]) => Promise<unknown>
    for (const rest of [
      [2],
      ['a'],
      [null],
      [[1]],
      [{ count: 2 }],
      [{ signal: 1 }],
      [{ timeoutMs: 0 }],
      [{}, 3],
    ])
      await expect(add(1, ...rest)).rejects.toMatchObject({ code: 'ERR_BAD_ARGUMENT', outcome: 'refused' })
    const waiting = Promise.all(upTo(65_536).map(() => client.items()))
    await expect(client.items()).rejects.toMatchObject({ ...NOT_DONE, code: 'ERR_BUSY' })
    await world.until(waiting)
    expect(await world.until(client.items())).toEqual([-1])
  })

  it('ends its session and its calls when it is disposed of, or its node dies', async () => {
    const unsent = client.add(1).catch(error => error)
    await world.until(Promise.resolve(client[Symbol.asyncDispose]()))
    expect(await unsent).toMatchObject({ ...NOT_DONE, code: 'ERR_STREAM_CLOSED' })
    expect(group.members.get(group.leader)!.status().sessions).toBe(0)
    const other = await group.connect(ledger)
    group.cutOff('desk')
    const read = other.items().catch(error => error)
    await group.kill('desk')
    expect(await world.until(read, 1_000)).toMatchObject(NOT_DONE)
  })

  it('never uses a new group that has taken the place of its own', async () => {
    for (const name of MEMBERS) await group.kill(name)
    for (const name of MEMBERS) await group.start(name, ledger, { directory: '/new' })
    const fresh = await group.connect(ledger)
    await world.until(fresh.add(5))
    expect((await group.failure(client.add(1))).message).toContain('only a new group of that name answers')
    expect(await world.until(fresh.items())).toEqual([5])
  })
})

it('connects to nothing but its machine, and says what answers instead', async () => {
  const group = await MachineGroup.empty({ n4: { services: { store: { directory: '/store' } } } })
  const connect = (options: object) =>
    group.failure(connectStateMachine(group.lab.node('desk'), ledger, options))
  await group.start('n1', defineStateMachine({ ...ledger, name: 'other' }), { members: ['n1'] })
  expect((await connect({ members: ['n1'] })).message).toBe(
    'ledger: the state machine other answers at n1:7386',
  )
  expect((await connect({ members: ['n4:7379'] })).message).toBe(
    'ledger: a store or another service answers at n4:7379',
  )
  expect(await connect({ members: ['n2'], timeoutMs: 500 })).toMatchObject({
    ...NOT_DONE,
    code: 'ERR_TIMED_OUT',
  })
  expect(await connect({ members: ['n2'], signal: AbortSignal.abort() })).toMatchObject({
    code: 'ERR_CONN_ABORTED',
  })
  for (const wrong of [{}, { members: [] }, { members: 'n1' }, { members: ['n1:0'] }, { member: ['n1'] }])
    expect(await connect(wrong)).toMatchObject({ code: 'ERR_BAD_ARGUMENT' })
})
