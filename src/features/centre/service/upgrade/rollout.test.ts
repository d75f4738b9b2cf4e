import { describe, expect, it } from 'vitest'
import { Prng } from '../../../../stack/base/prng.ts'
import type { Release } from '../protocol/messages.ts'
import { judgeRates } from './error-rates.ts'
import { Rollout, rollBack } from './rollout.ts'
import { isFinished, namesIn, type PackageUser, sumOf, type Upgrade } from './upgrade.ts'

const release = (digest: string): Release => ({
  kind: 'service',
  name: 'shop',
  version: digest,
  digest,
  bytes: 1,
  signature: '',
})
const HEALTHY = { problems: [], calls: 1_000, errors: 0 }

/** Returns the difference between a node and one that behaves, for one second. */
type Behaviour = (node: PackageUser, fleet: Fleet) => Partial<PackageUser> | false

/** Nodes that report once a second, and restart at once with the version that they are assigned. */
class Fleet {
  readonly nodes = new Map<string, PackageUser>()
  readonly cycled: string[] = []
  /** The nodes that restarted in the same second. */
  readonly restarts: string[][] = []
  upgrade: Upgrade
  nowMs = 100_000
  core = new Rollout(0)
  hasPower = false

  constructor(
    count: number,
    initial: (at: number) => Partial<PackageUser> | false = () => false,
    isAllAtOnce = false,
  ) {
    for (let at = 0; at < count; at++) {
      const name = `n${String(at).padStart(2, '0')}`
      const state = {
        isPresent: true,
        isCurrent: true,
        serving: true,
        refused: null,
        reportedAtMs: 0,
        life: 1,
      }
      this.nodes.set(name, {
        name,
        roles: ['shop'],
        digest: 'old',
        health: HEALTHY,
        ...state,
        ...initial(at),
      })
    }
    const present = [...this.nodes.values()].filter(node => node.isPresent)
    this.upgrade = {
      ...{
        id: 1,
        name: 'shop',
        from: release('old'),
        to: release('new'),
        by: 'alice',
        approvedBy: null,
        startedMs: 0,
      },
      ...{
        state: 'running',
        reason: null,
        expected: present.length,
        fleet: sumOf(present.map(node => node.health)),
      },
      ...{ batches: [], given: 0, passed: 0, powering: [], cycled: [], lost: [] },
      ...{ watchMs: 5_000, timeoutMs: 20_000, isAllAtOnce },
    }
  }

  get sizes(): number[] {
    return this.upgrade.batches.map(({ nodes }) => nodes.length)
  }

  run(behave: Behaviour = () => false, until = isFinished): Upgrade {
    for (let left = 2_000; !until(this.upgrade); left--) {
      expect(left).toBeGreaterThan(0)
      this.nowMs += 1_000
      this.report(behave)
      const step = this.core.step(this.upgrade, this.nodes, this.nowMs)
      if ('next' in step) this.upgrade = step.next
      const { powering } = this.upgrade
      if (powering.length === 0) continue
      if (this.hasPower) this.cycled.push(...powering)
      this.upgrade = this.core.endPowerCycles(this.upgrade, this.hasPower ? powering : [], this.nowMs)
    }
    return this.upgrade
  }

  private report(behave: Behaviour): void {
    const given = new Set(namesIn(this.upgrade.batches.slice(0, this.upgrade.given)))
    const restarted: string[] = []
    for (const [name, last] of this.nodes) {
      const digest = given.has(name) ? 'new' : 'old'
      const isRestart = last.isPresent && digest !== last.digest
      if (isRestart) restarted.push(name)
      const health = isRestart ? { ...HEALTHY, calls: 0 } : { ...last.health, calls: last.health.calls + 10 }
      const usual = last.isPresent ? { ...last, digest, health, life: last.life + Number(isRestart) } : last
      const node = { ...usual, ...behave(usual, this) }
      const isOff = !node.isPresent || node.reportedAtMs < 0
      this.nodes.set(name, isOff ? node : { ...node, reportedAtMs: this.nowMs })
    }
    if (restarted.length > 0) this.restarts.push(restarted)
  }
}

const withNew =
  (change: (node: PackageUser) => Partial<PackageUser>): Behaviour =>
  node =>
    node.digest === 'new' && change(node)
const failing =
  (share: number) =>
  ({ health }: PackageUser) => ({ health: { ...health, errors: Math.floor(health.calls * share) } })

describe('upgrade: stages', () => {
  it('takes one node of a hundred, then two, then a quarter at a time', () => {
    const fleet = new Fleet(100)
    expect(fleet.run().state).toBe('done')
    expect(fleet.sizes).toEqual([1, 2, 25, 25, 25, 22])
  })

  it('never restarts all nodes of a role together, and members of the store last and alone, also on the way back', () => {
    const fleet = new Fleet(20, at => ({ roles: at < 3 ? ['store'] : at < 5 ? ['mail'] : ['shop'] }))
    fleet.run(undefined, ({ passed, batches }) => namesIn(batches.slice(0, passed)).length === 20)
    expect(fleet.restarts.slice(-3)).toEqual([['n00'], ['n01'], ['n02']])
    const forward = fleet.restarts.splice(0)
    expect(forward.filter(names => names.includes('n03') && names.includes('n04'))).toEqual([])
    fleet.upgrade = rollBack(fleet.upgrade, 'stopped')
    expect(fleet.run().state).toBe('taken-back')
    expect(fleet.restarts).toEqual(forward.reverse())
  })

  it.each(['store', 'stateMachines.tickets'])('keeps members of %s apart even for all at once', role => {
    const fleet = new Fleet(20, at => at < 2 && { roles: [role] }, true)
    fleet.run()
    expect(fleet.sizes).toEqual([18, 1, 1])
  })

  it('begins with a healthy node that has calls, and tolerates checks that failed before', () => {
    const sick = { health: { ...HEALTHY, problems: ['disk'] } }
    const fleet = new Fleet(3, at => [sick, { health: { ...HEALTHY, calls: 0 } }, {}][at]!)
    const upgrade = fleet.run(({ name, health }) =>
      name === 'n00'
        ? { health: { ...health, problems: ['disk'] } }
        : name === 'n01' && { health: { ...health, calls: 0 } },
    )
    expect([upgrade.state, ...namesIn(upgrade.batches)]).toEqual(['done', 'n02', 'n01', 'n00'])
  })

  it('passes over nodes that are absent, refuse their values, or are off and still count as present', () => {
    const fleet = new Fleet(
      10,
      at => [{ isPresent: false }, { refused: 'a value' }, { reportedAtMs: -1 }][at] ?? false,
    )
    expect(fleet.run().state).toBe('done')
    expect(namesIn(fleet.upgrade.batches)).toEqual(['n03', 'n04', 'n05', 'n06', 'n07', 'n08', 'n09'])
  })

  it.each<Partial<PackageUser>>([
    { refused: 'the old version does not start' },
    { serving: false, health: { ...HEALTHY, problems: ['the services did not start'] } },
  ])('repairs a fleet that the old version has broken, in stages (%#)', broken => {
    const fleet = new Fleet(10, () => broken)
    expect(fleet.run(withNew(() => ({ refused: null, serving: true }))).state).toBe('done')
    expect(fleet.sizes).toEqual([1, 2, 3])
  })

  it('does not end while most nodes are cut off, since they would get it without stages', () => {
    const upgrade = new Fleet(10).run(
      ({ name }, { upgrade }) => upgrade.given > 0 && name > 'n02' && { isPresent: false },
    )
    expect(upgrade.reason).toMatch(/^only 3 of 10 nodes could take it/)
  })
})

describe('upgrade: going back', () => {
  it.each<[string, Behaviour]>([
    ['n00 refused it: no space', withNew(() => ({ digest: 'old', refused: 'no space' }))],
    [
      'n00 fails its checks: no till',
      withNew(({ health }) => ({ health: { ...health, problems: ['no till'] } })),
    ],
    ['6 of 20 calls failed on n00; before, 0 of 1030 did', withNew(failing(0.3))],
    ['n00 does not serve with it after 20 s', withNew(() => ({ serving: false }))],
    ['n00 did not come back in 20 s', withNew(() => ({ isPresent: false }))],
    ['the nodes did not become stable', withNew(({ life }) => ({ life: life + 1 }))],
  ])('in the first stage: %s', (reason, behave) => {
    const fleet = new Fleet(10)
    expect(fleet.run(behave)).toMatchObject({ state: 'taken-back', reason: expect.stringContaining(reason) })
    expect(fleet.sizes).toEqual([1])
  })

  it('does not blame the package for a problem that only the first report shows', () => {
    const fleet = new Fleet(3)
    fleet.run(undefined, ({ given }) => given === 1)
    const untilMs = fleet.nowMs + 15_000
    const upgrade = fleet.run(({ name, health }) =>
      name === 'n00' && fleet.nowMs < untilMs
        ? { reportedAtMs: -1, health: { ...health, problems: ['no answer yet'] } }
        : { reportedAtMs: 0, health: { ...health, problems: [] } },
    )
    expect(upgrade.state).toBe('done')
  })

  it('does not blame the package for the refusal of an earlier assignment', () => {
    const fleet = new Fleet(3)
    fleet.run(undefined, ({ given }) => given === 1)
    const untilMs = fleet.nowMs + 2_000
    const upgrade = fleet.run(({ name }) =>
      name === 'n00' && fleet.nowMs < untilMs
        ? { digest: 'old', isCurrent: false, refused: 'a value of last week' }
        : { isCurrent: true, refused: null },
    )
    expect(upgrade.state).toBe('done')
  })

  it('judges a few calls that all fail when the watch ends', () => {
    const fleet = new Fleet(10, () => ({ health: { ...HEALTHY, calls: 0 } }))
    const upgrade = fleet.run(({ digest }) => ({
      health: { problems: [], ...(digest === 'new' ? { calls: 3, errors: 3 } : { calls: 0, errors: 0 }) },
    }))
    expect(upgrade.reason).toBe('3 of 3 calls failed on n00; before, 0 of 0 did')
  })

  it('still watches the nodes of earlier stages', () => {
    const upgrade = new Fleet(100).run(
      (node, { upgrade }) => node.name === 'n00' && upgrade.given === 4 && failing(0.5)(node),
    )
    expect(upgrade.reason).toContain('failed on n00')
  })

  it('accepts an error rate that is as high as before', () => {
    expect(new Fleet(10, () => ({ health: { ...HEALTHY, errors: 300 } })).run(failing(0.3)).state).toBe(
      'done',
    )
  })

  const noCalls = withNew(() => ({ health: { ...HEALTHY, calls: 0 } }))

  it.each([
    [1, false],
    [10, false],
    [10, true],
  ])('if the calls stop with the package: %i nodes, all at once: %s', (count, isAllAtOnce) => {
    expect(new Fleet(count, undefined, isAllAtOnce).run(noCalls)).toMatchObject({
      ...{ state: 'taken-back', passed: 0 },
      reason: 'n00 had calls until the upgrade, and none in 15 s with it',
    })
  })

  it.each<[string, (calls: number) => number | null, string | null]>([
    ['stop', () => 0, 'till on n00 had calls until the upgrade, and none in 24 s with it'],
    ['go on', calls => calls, null],
    ['are not reported', () => null, null],
  ])('if the calls of one service %s beside those of a busier one', (_, afterwards, reason) => {
    const upgrade = new Fleet(3).run(({ digest, health }) => {
      const calls = digest === 'old' ? health.calls / 10 : afterwards(health.calls / 10)
      const till = calls ? [{ name: 'till', calls }] : []
      const services = calls === null ? undefined : [{ name: 'shelf', calls: health.calls }, ...till]
      return { health: { ...health, services } }
    })
    expect(upgrade).toMatchObject(reason === null ? { state: 'done' } : { reason, passed: 0 })
  })

  it('if the calls stop on one node of a large batch', () => {
    const upgrade = new Fleet(100).run((node, fleet) => node.name === 'n50' && noCalls(node, fleet))
    expect(upgrade.reason).toMatch(/^n50 had calls/)
  })

  it('not if the calls had stopped before, may stop, or were those of a store', () => {
    const idle: Behaviour = ({ digest }) => ({ health: { ...HEALTHY, calls: digest === 'old' ? 1_000 : 0 } })
    const allowed = new Fleet(3)
    allowed.upgrade = { ...allowed.upgrade, isIdleAllowed: true }
    const stores = new Fleet(3, () => ({ roles: ['store'] }))
    const ends = [new Fleet(3).run(idle), allowed.run(noCalls), stores.run(noCalls)]
    expect(ends.map(({ state }) => state)).toEqual(['done', 'done', 'done'])
  })

  it.each<[string, number | undefined, (age: number, at: number) => number, string | null]>([
    ['a leak', 80, age => 70 + 25 * age, 'the memory of n00 keeps growing: 520 MiB; before, 80 MiB'],
    ['a slow leak', 80, age => 80 + 3 * age, 'the memory of n00 keeps growing: 185 MiB; before, 80 MiB'],
    ['a cache that fills', 80, age => 70 + 25 * Math.min(age, 12), null],
    ['a larger version', 80, () => 900, null],
    ['garbage that is collected in turns', 80, (age, at) => 100 + 10 * ((age + at) % 12), null],
    ['a node that reports no memory', undefined, age => 70 + 25 * age, null],
  ])('judges the memory of %s', (_, beforeMib, mibAt, reason) => {
    const upgrade = new Fleet(40).run(({ name, digest, health }) => {
      const mib = digest === 'old' ? beforeMib : mibAt(health.calls / 10, Number(name.slice(1)))
      return { health: { ...health, memoryBytes: mib && mib * 2 ** 20 } }
    })
    expect(upgrade).toMatchObject(reason === null ? { state: 'done' } : { reason, passed: 0 })
  })

  it.each([true, false])('switches a silent node off and on once; it comes back: %s', comesBack => {
    const fleet = new Fleet(10)
    fleet.hasPower = true
    const upgrade = fleet.run(
      ({ name, digest }) =>
        name === 'n00' && digest === 'new' && { isPresent: comesBack && fleet.cycled.length > 0 },
    )
    expect([upgrade.state, fleet.cycled]).toEqual([comesBack ? 'done' : 'taken-back', ['n00']])
  })

  it.each([
    [['n50'], 'done'],
    [['n50', 'n51'], 'taken-back'],
  ])('with %j lost in the last stage it is %s', (lost, state) => {
    expect(new Fleet(100).run(withNew(({ name }) => ({ isPresent: !lost.includes(name) })))).toMatchObject({
      state,
      lost,
    })
  })
})

describe('upgrade: a centre that was away', () => {
  it('neither blames the nodes for that time, nor ends without them', () => {
    for (const passed of [1, 4]) {
      const fleet = new Fleet(100)
      fleet.run(undefined, upgrade => upgrade.passed === passed)
      fleet.nowMs += 3_600_000
      fleet.core = new Rollout(fleet.nowMs)
      const backMs = fleet.nowMs + 15_000
      const upgrade = fleet.run(({ name }) => ({
        isPresent: fleet.nowMs > backMs || (passed === 4 && name < 'n53'),
      }))
      expect([upgrade.state, namesIn(upgrade.batches).length]).toEqual(['done', 100])
    }
  })

  it.each(['done', 'taken-back'])('switches no node off that is still looking for it (%s)', state => {
    const fleet = new Fleet(10)
    fleet.hasPower = true
    fleet.run(undefined, ({ passed }) => passed === 1)
    fleet.upgrade = { ...fleet.upgrade, timeoutMs: 5_000 }
    if (state === 'taken-back') fleet.upgrade = rollBack(fleet.upgrade, 'stopped')
    fleet.core = new Rollout(fleet.nowMs)
    const backMs = fleet.nowMs + 15_000
    expect([fleet.run(() => ({ isPresent: fleet.nowMs > backMs })).state, fleet.cycled]).toEqual([state, []])
  })
})

describe('upgrade: error rates', () => {
  it.each([
    [0, 0, 0, 0, 'as-before'],
    [0, 1_000, 1, 2, 'doubtful'],
    [0, 1_000, 3, 3, 'higher'],
    [0, 0, 3, 3, 'doubtful'],
    [0, 100_000, 40, 10_000, 'as-before'],
    [0, 100_000, 200, 10_000, 'higher'],
    [100, 1_000, 12, 100, 'as-before'],
    [100, 1_000, 40, 100, 'higher'],
  ])('%i of %i before, %i of %i now: %s', (errorsBefore, callsBefore, errors, calls, verdict) => {
    expect(judgeRates([{ calls, errors, before: { calls: callsBefore, errors: errorsBefore } }])).toBe(
      verdict,
    )
  })

  it('finds a small rise in many nodes together', () => {
    const sample = { calls: 20, errors: 1, before: { calls: 10_000, errors: 0 } }
    expect([judgeRates([sample]), judgeRates(Array(25).fill(sample))]).toEqual(['doubtful', 'higher'])
  })

  it('raises no alarm for a thousand nodes with unchanged rates, tested after each call', () => {
    const random = new Prng(1)
    let alarms = 0
    for (let node = 0; node < 1_000; node++) {
      const rate = [0.001, 0.01, 0.1, 0.5][node % 4]!
      const before = { calls: 1_000, errors: 0 }
      for (let call = 0; call < before.calls; call++) before.errors += Number(random.unit() < rate)
      for (let [calls, errors] = [1, 0]; calls <= 200; calls++) {
        errors += Number(random.unit() < rate)
        alarms += Number(judgeRates([{ calls, errors, before }]) === 'higher')
      }
    }
    expect(alarms).toBe(0)
  })
})
