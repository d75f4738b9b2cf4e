/** Clusters in virtual time: what each fault does, alone. */

import { describe, expect, it, vi } from 'vitest'
import type { AssignmentRule, Piece } from '../../src/distributed/cluster/index.ts'
import { clusterKeys } from '../../src/distributed/cluster/names.ts'
import { remove, unchanged } from '../../src/distributed/cluster/steps.ts'
import { anyAborted, delay } from '../../src/stack/base/delay.ts'
import { StackError } from '../../src/stack/base/errors.ts'
import { createTimers } from '../../src/stack/machine/deadline.ts'
import { running } from './member-faults.ts'
import { MemberWorld } from './member-world.ts'

const PIECES = Array.from({ length: 12 }, (_, at) => `p${at}`)

const counts = (w: MemberWorld): Record<string, number> =>
  Object.fromEntries(Object.entries(w.work).map(([name, { length }]) => [name, length]))

describe('cluster', () => {
  it('suspicion is not death: who is silent for a while keeps its work, and gets nothing new', async () => {
    const w = await running(['a', 'b', 'c'], 1, PIECES)
    const before = w.work
    const { link, runs } = w.processes.get('c')!
    const pieces = [...runs]
    link.isCut = [true, true]
    await w.run(3_000)
    expect(w.work).toEqual(before)
    await w.world.until(w.member('a').add('w', ['new1', 'new2', 'new3']))
    await w.run(500)
    expect(counts(w)).toMatchObject({ c: 4 })
    expect(Object.values(w.work).flat()).toHaveLength(15)
    link.isCut = [false, false]
    await w.run(3_000)
    expect(counts(w)).toEqual({ a: 5, b: 5, c: 5 })
    expect(pieces.map(({ signal }) => signal.aborted)).toEqual([false, false, false, false])
    expect([w.views.size, w.problems]).toEqual([w.member('a').view!.number, []])
  })

  it('a member whose offer of work did not reach the store makes it again', async () => {
    const w = await running(['a'], 1, PIECES)
    const { member, store } = w.start('b', {}, 0)
    await w.run(1_000)
    const { incarnation } = member
    vi.spyOn(store.api, 'txn').mockRejectedValueOnce(new StackError('ERR_BUSY', 'the store is overloaded'))
    await expect(w.world.until(member.work('w', ({ signal }) => anyAborted(signal)))).rejects.toThrow()
    await w.run(1_000)
    expect([counts(w)['a'], member.incarnation]).toEqual([6, incarnation])
  })

  it('a member that stops the work of a group hands its pieces over, and stays a member', async () => {
    const w = await running(['a', 'b'], 1, PIECES)
    const { member, runs } = w.processes.get('b')!
    const { incarnation } = member
    w.returnMs = 1_000
    await w.world.until(member.stopWork('w'))
    expect(runs.size).toBe(0)
    await w.run(1_000)
    expect([counts(w), member.incarnation, w.problems]).toEqual([{ a: 12, b: 0 }, incarnation, []])
  })

  it.each([
    ['hears nothing', [false, true]],
    ['is not heard', [true, false]],
  ] as const)('who %s stops before others have its work', async (_, ways) => {
    const w = await running(['a', 'b', 'c'], 1, PIECES)
    const { signal } = w.member('c')
    w.processes.get('c')!.link.isCut = [...ways]
    let stoppedMs = 0
    signal.addEventListener('abort', () => {
      stoppedMs = w.world.nowMs
    })
    let takenMs = 0
    w.onBegin = () => {
      takenMs ||= w.world.nowMs
    }
    await w.run(8_000)
    expect(stoppedMs).toBeGreaterThan(0)
    expect(takenMs).toBeGreaterThan(stoppedMs)
    expect(() => w.member('c').check()).toThrow('c is not a member now')
    expect([counts(w), w.problems]).toEqual([{ a: 6, b: 6, c: 0 }, []])
  })

  it('who is slow but not dead is shown by its latency, gets less work, and is no master', async () => {
    const w = await running(['a', 'b', 'c', 'd'], 1, [...PIECES, 'p12'])
    const slow = w.successors()[0]!
    expect(w.member(slow).isMaster).toBe(true)
    w.processes.get(slow)!.link.delayMs = 100
    await w.run(20_000)
    expect([w.member(slow).isMaster, w.work[slow]!.length]).toEqual([false, 1])
    expect(w.cluster.registered.get(slow)!.latencyUs).toBeGreaterThan(100_000)
    w.processes.get(slow)!.link.delayMs = 1
    await w.run(60_000)
    expect([w.work[slow]!.length >= 3, w.problems]).toEqual([true, []])
  })

  it('a program that starts again is somebody else, and its former self is refused', async () => {
    const w = await running(['a', 'b'], 1, PIECES)
    const before = w.processes.get('b')!
    const { incarnation } = before.member
    const [piece] = before.runs
    before.machine.isPaused = true
    w.processes.delete('b')
    w.start('b')
    await w.run(10_000)
    expect(w.member('b').incarnation).toBeGreaterThan(incarnation!)
    before.machine.isPaused = false
    expect(() => piece!.check()).toThrow('it was not renewed in time')
    const late = piece!.store.put('result', 'late')
    await expect(w.world.until(late)).rejects.toMatchObject({ reason: 'lease-lost' })
    expect([counts(w), w.problems]).toEqual([{ a: 6, b: 6 }, []])
  })

  it('who leaves gives its work to others first; nobody waits for it, and it is no drop', async () => {
    const w = await running(['a', 'b', 'c'], 1, PIECES)
    let begun = 0
    w.onBegin = () => begun++
    await w.world.until(w.member('b').leave())
    expect(begun).toBe(4)
    w.kill('b')
    await w.run(1_000)
    expect([counts(w), w.cluster.drops.size, w.problems]).toEqual([{ a: 6, c: 6 }, 0, []])
  })

  it('weights; a rule of ones own; a delegate decides about its group until it dies', async () => {
    const w = await MemberWorld.open()
    const first: AssignmentRule = (pieces, takers) => {
      const best = takers.toSorted((x, y) => (x.name < y.name ? 1 : -1))[0]!
      return new Map(pieces.map(({ name }) => [name, best.incarnation]))
    }
    w.start('a', {}, 3)
    await w.run(1_000)
    w.start('b')
    w.start('c', { assign: first })
    await w.run(1_000)
    await w.world.until(w.member('a').add('w', PIECES.slice(0, 10)))
    await w.run(1_000)
    expect(counts(w)).toEqual({ a: 6, b: 2, c: 2 })
    await expect(w.world.until(w.member('b').delegate('w', 'c'))).rejects.toThrow('only the master')
    await expect(w.world.until(w.member('a').delegate('w', 'x'))).rejects.toThrow('x is not a member')
    await w.world.until(w.member('a').delegate('w', 'c'))
    await w.run(1_000)
    expect(counts(w)).toEqual({ a: 0, b: 0, c: 10 })
    w.kill('c')
    await w.run(8_000)
    expect([w.member('a').view!.delegates, counts(w), w.problems]).toEqual([[], { a: 8, b: 2 }, []])
  })

  it('a piece goes on only when its former program has returned; one that is finished or removed is gone', async () => {
    const w = await MemberWorld.open()
    const [a, b] = [w.start('a', {}, 0), w.start('b', {}, 0)]
    const said: string[] = []
    let failures = 2
    const program =
      (name: string) =>
      async (piece: Piece): Promise<void> => {
        const time = { clock: a.machine.clock, timers: createTimers(a.machine) }
        said.push(`${name} begins ${piece.name}`)
        if (piece.name === 'fails' && failures-- > 0) throw new Error('not yet')
        if (piece.name === 'job') return piece.finish()
        await new Promise(resolve => piece.signal.addEventListener('abort', resolve))
        await delay(time, 3_000)
        said.push(`${name} ends ${piece.name}`)
      }
    await w.run(1_000)
    await w.world.until(a.member.work('x', program('a')))
    await w.world.until(a.member.add('x', ['fails']))
    await w.run(10_000)
    expect(said.splice(0)).toEqual(['a begins fails', 'a begins fails', 'a begins fails'])
    await w.world.until(a.member.work('x', program('a'), { weight: 0 }))
    await w.world.until(b.member.work('x', program('b')))
    await w.run(2_000)
    expect(said).toEqual([])
    await w.run(2_000)
    expect(said.splice(0)).toEqual(['a ends fails', 'b begins fails'])
    await w.world.until(a.member.remove('x', ['fails']))
    await w.world.until(a.member.add('x', ['job']))
    await w.run(2_500)
    expect([...w.cluster.pieces.keys()]).toEqual(['x/fails'])
    await w.run(2_500)
    expect([said, w.cluster.pieces.size]).toEqual([['b begins job', 'b ends fails'], 0])
  })

  it('a former owner can write until its program returns, and never again, even if the piece comes back', async () => {
    const w = await MemberWorld.open()
    const [a, b] = [w.start('a', {}, 0), w.start('b', {}, 0)]
    const runs: Piece[] = []
    const program = async (piece: Piece): Promise<void> => {
      runs.push(piece)
      await anyAborted(piece.signal)
      await piece.store.put('checkpoint', `${runs.indexOf(piece)}`)
    }
    const giveTo = async (to: typeof a): Promise<void> => {
      for (const one of [a, b])
        await w.world.until(one.member.work('x', program, { weight: one === to ? 1 : 0 }))
      await w.run(2_000)
    }
    await giveTo(a)
    await w.world.until(a.member.add('x', ['p']))
    await w.run(1_000)
    const { store } = runs[0]!
    // A write that has left its owner, and reaches the store after the move.
    const { api } = store
    const send = api.txn.bind(api)
    let arrive = (): void => {}
    api.txn = change => {
      api.txn = send
      return new Promise<void>(resolve => (arrive = resolve)).then(() => send(change))
    }
    const delayed = store.put('checkpoint', 'delayed')
    await giveTo(b)
    await giveTo(a)
    arrive()
    const refused = {
      reason: 'lease-lost',
      mayHaveRun: false,
      message: expect.stringContaining('x/p has moved'),
    }
    await expect(w.world.until(delayed)).rejects.toMatchObject(refused)
    for (const write of [
      () => store.put('checkpoint', 'late'),
      () => store.remove('checkpoint'),
      () => store.transact(txn => txn.put('checkpoint', 'late')),
      async () => store.begin().finish(),
    ])
      await expect(w.world.until<unknown>(write())).rejects.toMatchObject(refused)
    expect(`${Buffer.from((await w.world.until(store.get('checkpoint')))!.value)}`).toBe('1')
    const own = { compares: [unchanged('checkpoint', 0n)], success: [], failure: [remove('checkpoint')] }
    const { result } = await w.world.until(runs[2]!.store.txn(own))
    expect(result).toMatchObject({ succeeded: false, results: [{ remove: { removed: 1n } }] })
  })

  it.each(['removed', 'finished'])('a piece that is added just after it was %s runs again', async how => {
    const w = await MemberWorld.open()
    const { member } = w.start('a', {}, 0)
    const runs: Piece[] = []
    let end = (): void => {}
    await w.world.until(
      member.work('x', piece => {
        runs.push(piece)
        return new Promise<void>(resolve => (end = resolve))
      }),
    )
    await w.world.until(member.add('x', ['p']))
    await w.run(2_000)
    if (how === 'removed') await w.world.until(member.remove('x', ['p']))
    else {
      runs[0]!.finish()
      // The first attempt to delete the piece fails.
      const { api } = runs[0]!.store
      const send = api.txn.bind(api)
      api.txn = () => {
        api.txn = send
        return Promise.reject(new Error('lost'))
      }
      end()
      await w.run(1)
    }
    await w.world.until(member.add('x', ['p']))
    if (how === 'removed') end()
    await w.run(2_000)
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([true, false])
    await expect(w.world.until(runs[0]!.store.put('k', 'v'))).rejects.toMatchObject({ reason: 'lease-lost' })
    await w.world.until(runs[1]!.store.put('k', 'v'))
  })

  it('heartbeats write nothing: 100 members with one each 100 ms', async () => {
    const w = await MemberWorld.open()
    for (let i = 0; i < 100; i++) w.start(`m${i}`, { heartbeatMs: 100 })
    await w.run(3_000, 1_000)
    expect(w.member('m0').view!.members).toHaveLength(100)
    let writes = 0
    w.site.disk.settings.fault = operation => {
      if (operation === 'write') writes++
      return null
    }
    await w.run(4_000, 1_000)
    expect([writes, w.problems]).toEqual([0, []])
  })

  it('names and options that cannot be', async () => {
    const w = await MemberWorld.open()
    expect(() => w.start('a/b')).toThrow('has no slash')
    expect(() => w.start('')).toThrow('needs a name')
    expect(() => w.start('a', { heartbeatMs: 1 })).toThrow('heartbeatMs is a whole number')
    const { member } = w.start('a', {}, 0)
    await expect(member.work('x', 1 as never)).rejects.toThrow('needs a function')
    await expect(member.work('x', () => {}, { weight: 0.5 })).rejects.toThrow('a weight is a whole number')
    await expect(member.add('x', [''])).rejects.toThrow('needs a name')
    const many = Array.from({ length: 10_001 }, (_, at) => `${at}`)
    await expect(member.add('x', many)).rejects.toThrow('at most 10000 pieces')
  })

  it.each(['removed', 'overwritten', 'cleared with all keys'])(
    'a master that is cut off stops before others take over, although its presence is %s',
    async how => {
      const w = await running(['a', 'b'], 1, PIECES)
      const { client } = w.site
      const [first, second] = w.successors() as [string, string]
      const { signal, isMaster } = w.member(first)
      expect(isMaster).toBe(true)
      w.processes.get(first)!.link.isCut = [true, true]
      const key = `member/c/here/${first}`
      if (how === 'removed') await w.world.until(client.remove(key))
      else if (how === 'overwritten') await w.world.until(client.put(key, 'x'))
      else {
        for (const { key } of (await w.world.until(client.list('member/'))).values)
          await w.world.until(client.remove(key))
        await w.run(100)
        await w.world.until(w.member(second).add('w', PIECES))
      }
      await w.run(5_500)
      expect(w.problems).toEqual([])
      expect([signal.aborted, w.member(second).isMaster, counts(w)[second]]).toEqual([true, true, 12])
    },
  )

  it.each(['removed', 'overwritten', 'replaced by an older one'])(
    'a new member waits for a master that is cut off, although the view is %s',
    async how => {
      const w = await running(['a', 'b'], 1, [])
      const { client } = w.site
      const older = (await w.world.until(client.get('member/c/view')))!.value
      w.start('c')
      w.kill(w.successors()[0]!)
      await w.run(7_000)
      const master = [...w.processes.values()].find(({ member }) => member.isMaster)!
      master.link.isCut = [true, true]
      if (how === 'removed') await w.world.until(client.remove('member/c/view'))
      else await w.world.until(client.put('member/c/view', how === 'overwritten' ? 'x' : older))
      if (how === 'replaced by an older one') await w.world.until(w.site.store.save())
      await w.restartStore(0)
      w.start('new')
      await w.run(8_000)
      expect(w.problems.filter(problem => problem.includes('masters'))).toEqual([])
      const masters = [...w.processes.values()].filter(({ member }) => member.isMaster)
      expect([masters.length, master.member.isMaster]).toEqual([1, false])
    },
  )

  it.each(['removed and added again', 'overwritten with an old value', 'removed, and an old value is put'])(
    'a piece waits for an owner that is cut off, although its key is %s',
    async how => {
      const w = await running(['a'], 1, PIECES)
      const { client } = w.site
      const { values } = await w.world.until(client.list(clusterKeys('c').work('')))
      w.putsOldValues = true
      w.start('b')
      await w.run(2_000)
      const name = w.work['b']![0]!
      const { key, value } = values.find(one => one.key.endsWith(`/${name}`))!
      w.processes.get('b')!.link.isCut = [true, true]
      // Once it is suspect, it does not get the piece again.
      await w.run(2_000)
      if (how.startsWith('removed')) await w.world.until(client.remove(key))
      if (how.endsWith('again')) await w.world.until(w.member('a').add('w', [name]))
      else await w.world.until(client.put(key, value))
      await w.run(7_000)
      expect([counts(w), w.problems]).toEqual([{ a: 12, b: 0 }, []])
    },
  )

  it.each(['garbage', 'its own value'])('a member joins again after its presence is set to %s', async how => {
    const w = await running(['a', 'b'], 1, PIECES)
    const { client } = w.site
    const { value } = (await w.world.until(client.get('member/c/here/b')))!
    await w.world.until(client.put('member/c/here/b', how === 'garbage' ? 'x' : value))
    await w.run(4_000)
    expect([counts(w), w.problems]).toEqual([{ a: 6, b: 6 }, []])
  })

  it('a member that sees the removal of its presence is replaced without waiting for its lease', async () => {
    const w = await running(['a', 'b'], 1, PIECES)
    const { signal } = w.member('a')
    await w.world.until(w.site.client.remove('member/c/here/a'))
    await w.run(1_000)
    expect([signal.aborted, Object.values(w.work).flat().length, w.problems]).toEqual([true, 12, []])
  })

  it('what somebody else wrote harms nobody: a value that is none, a presence that was removed', async () => {
    const w = await running(['a', 'b', 'c'], 1, PIECES)
    for (const key of ['view', 'here/x', 'work/w/p1', 'work/nothing', 'drops/a', 'what'])
      await w.world.until(w.site.client.put(`member/c/${key}`, 'no member wrote this'))
    await w.run(2_000)
    const { incarnation } = w.member('b')
    await w.world.until(w.site.client.remove('member/c/here/b'))
    await w.run(10_000)
    expect(w.member('b').incarnation).toBeGreaterThan(incarnation!)
    expect([Object.values(w.work).flat().length, w.problems]).toEqual([11, []])
  })
})
