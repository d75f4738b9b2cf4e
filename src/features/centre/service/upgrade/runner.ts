/** Runs the core of an upgrade: makes each of its steps durable, and only then changes assignments or switches power. */
import { delay } from '../../../../stack/base/delay.ts'
import type { Mark } from '../../../../stack/base/mark.ts'
import type { Assignment, Release } from '../protocol/messages.ts'
import type { CentreContext, KnownNode } from '../server/parts.ts'
import type { UpgradeSummary } from './answers.ts'
import type { UpgradeFleet } from './fleet.ts'
import { summarizeUpgrade, type UpgradeLedger } from './ledger.ts'
import { UpgradeProbe } from './probe.ts'
import { Rollout } from './rollout.ts'
import { StoreSurvey } from './store-survey.ts'
import { isFinished, namesIn, namesText, runs, type Upgrade, versionText } from './upgrade.ts'

/** Interval between the steps of the core, in ms. */
const STEP_MS = 250
/** Time for which a machine stays off, in ms. */
const OFF_MS = 2_000
/** Attempts to switch a machine on. A controller may be busy for a moment after it has switched off. */
const ON_ATTEMPTS = 5

type AssignedPackages = Pick<Assignment, 'packages' | 'onTrial'>

/** The mark for a batch that gets the new version, or goes back. @param before - number of batches that had it */
function batchMark({ name, to, batches, given, reason }: Upgrade, before: number): Mark {
  const changed = batches.slice(Math.min(given, before), Math.max(given, before))
  const [label, nodes] = [`${name} ${versionText(to)}`, namesText(namesIn(changed))]
  const text =
    given > before
      ? `gives ${label} to ${nodes}, in stage ${changed[0]?.stage}`
      : `takes ${label} back from ${nodes}: ${reason}`
  return { kind: 'service', text, key: name }
}

export class UpgradeRunner {
  /** The reason why the last step could not be stored; null if it was. */
  saveFailure: string | null = null
  private readonly context: CentreContext
  private readonly ledger: UpgradeLedger
  private readonly fleet: UpgradeFleet
  private readonly onEnded: () => Promise<void>
  private readonly openedMs: number
  private readonly assigned = new Map<string, AssignedPackages>()
  private upgraded: ReadonlySet<string> = new Set()
  private waiting: string | null = null
  private queue: Promise<unknown> = Promise.resolve()
  private isLooping = false
  private rollout: {
    readonly id: number
    readonly core: Rollout
    readonly probe: UpgradeProbe
    readonly survey: StoreSurvey
  } | null = null
  private watch = { names: '', end: (): void => {} }
  /** Nodes that the last centre may have left switched off. */
  private poweredOff: readonly string[]

  constructor(
    context: CentreContext,
    ledger: UpgradeLedger,
    fleet: UpgradeFleet,
    onEnded: () => Promise<void>,
  ) {
    this.context = context
    this.ledger = ledger
    this.fleet = fleet
    this.onEnded = onEnded
    this.openedMs = fleet.nowMs
    this.poweredOff = ledger.running?.powering ?? []
    this.follow()
  }

  /** The upgrade that runs, or else the last one. */
  get summary(): UpgradeSummary | null {
    const { running, history } = this.ledger
    if (running === null) return history.at(-1) ?? null
    return summarizeUpgrade(
      running,
      null,
      this.saveFailure === null ? this.waiting : `waiting for the store: ${this.saveFailure}`,
    )
  }

  releaseFor(node: string, name: string): Release | null {
    const { running, packages } = this.ledger
    return running?.name === name && this.upgraded.has(node)
      ? running.to
      : (packages.get(name)?.current ?? null)
  }

  packagesOf(node: KnownNode): AssignedPackages {
    const names = this.fleet.packagesOf(node)
    const onTrial = this.upgraded.has(node.name) && names.includes(this.ledger.running?.name ?? '')
    const packages = names.flatMap(name => this.releaseFor(node.name, name) ?? [])
    const key = `${onTrial} ${packages.map(({ digest }) => digest)}`
    if (!this.assigned.has(key)) this.assigned.set(key, { packages, onTrial })
    return this.assigned.get(key)!
  }

  /** Runs one change of the ledger at a time, on its true state. */
  exclusively<T>(change: () => Promise<T>): Promise<T> {
    const result = this.queue.then(async () => {
      if (this.ledger.isInDoubt) {
        await this.ledger.load()
        this.follow()
        this.context.reassign()
      }
      return change()
    })
    this.queue = result.catch(() => {})
    return result
  }

  /** Stores a record, and acts on it. Call it inside {@link exclusively}. */
  async save(next: Upgrade, usedKey?: string): Promise<void> {
    const { context, upgraded: given } = this
    const last = this.ledger.running
    // After a failure, the loop finds out whether the store has the record.
    await this.ledger.save(next, context.host.runtime.wallMs(), usedKey).finally(() => this.follow())
    if (next.given !== (last?.given ?? 0))
      context.host.runtime.watcher?.mark(batchMark(next, last?.given ?? 0))
    if (next.state === 'done') context.reassign()
    else context.reassign(namesIn(next.batches).filter(name => given.has(name) !== this.upgraded.has(name)))
    if (next.state !== last?.state) {
      const text = `${next.name} ${versionText(next.to)}${next.reason === null ? '' : `: ${next.reason}`}`
      context.host.runtime.event(next.reason === null ? 'info' : 'warn', `upgrade.${next.state}`, text)
    }
    if (isFinished(next)) await this.onEnded()
  }

  /** Follows a change of the ledger. */
  private follow(): void {
    const { running } = this.ledger
    this.upgraded = new Set(running === null ? [] : namesIn(running.batches.slice(0, running.given)))
    this.waiting = null
    if (running === null) this.assigned.clear()
    if (!this.isLooping) void this.loop()
  }

  private async loop(): Promise<void> {
    const { context, ledger } = this
    this.isLooping = true
    while ((ledger.running !== null || ledger.isInDoubt) && !context.signal.aborted) {
      await delay(context.host.runtime, STEP_MS)
      try {
        await this.exclusively(() => this.step())
        await this.switchPower()
        this.saveFailure = null
      } catch (error) {
        this.saveFailure = (error as Error).message
      }
    }
    this.watchOnly([])
    this.isLooping = false
  }

  private rolloutFor({ id }: Upgrade): Rollout {
    if (this.rollout?.id === id) return this.rollout.core
    const probe = new UpgradeProbe(this.context)
    this.rollout = {
      id,
      core: new Rollout(this.openedMs, probe.results),
      probe,
      survey: new StoreSurvey(this.context.host),
    }
    return this.rollout.core
  }

  private async step(): Promise<void> {
    const { running } = this.ledger
    if (running === null || this.context.signal.aborted) return
    const core = this.rolloutFor(running)
    const users = this.fleet.usersOf(running.name)
    if (running.probe !== undefined && running.state === 'running') {
      const batch = namesIn(running.batches.slice(running.passed)).flatMap(name => users.get(name) ?? [])
      const up = batch.filter(node => node.isPresent && node.serving && runs(node, running.to))
      void this.rollout!.probe.call(running.probe, up, this.fleet.nowMs)
    }
    const stores = this.rollout!.survey.poll(this.fleet.membersAmong(users.keys()), this.fleet.nowMs)
    const step = core.step(running, users, this.fleet.nowMs, stores)
    this.watchOnly(core.watched(running))
    if ('next' in step) await this.save(step.next)
    else this.waiting = step.waiting
  }

  private watchOnly(names: readonly string[]): void {
    if (names.join() === this.watch.names) return
    const { end } = this.watch
    this.watch = { names: names.join(), end: this.context.watchClosely(names) }
    end()
  }

  /** Runs outside {@link exclusively}: the commands may be slow, and a user may stop the upgrade meanwhile. */
  private async switchPower(): Promise<void> {
    const { powering = [] } = this.ledger.running ?? {}
    if (powering.length === 0 || this.context.signal.aborted) return
    const { poweredOff: leftOff } = this
    // If the next write fails, this runs again, and must not switch the machines off a second time.
    this.poweredOff = powering
    const results = await Promise.all(powering.map(name => this.cycle(name, leftOff.includes(name))))
    await this.exclusively(async () => {
      const { running } = this.ledger
      const switched = powering.filter((_, at) => results[at])
      if (running !== null)
        await this.save(this.rolloutFor(running).endPowerCycles(running, switched, this.fleet.nowMs))
    })
    this.poweredOff = []
  }

  /** @returns whether the machine was switched on */
  private async cycle(name: string, isOff: boolean): Promise<boolean> {
    const { runtime } = this.context.host
    const power = (action: 'on' | 'off'): Promise<'done' | 'none' | 'failed'> =>
      this.context.power(name, action).then(
        output => (output === null ? 'none' : 'done'),
        (error: Error) => {
          runtime.event('warn', 'upgrade.power-failed', `${name} ${action}: ${error.message}`)
          return 'failed'
        },
      )
    if (!isOff && (await power('off')) !== 'none') await delay(runtime, OFF_MS)
    let result = await power('on')
    for (
      let left = ON_ATTEMPTS - 1;
      left > 0 && result === 'failed' && !this.context.signal.aborted;
      left--
    ) {
      await delay(runtime, OFF_MS)
      result = await power('on')
    }
    const isOn = result === 'done'
    if (isOn)
      runtime.event('warn', 'upgrade.power-cycled', `${name} did not come back, and was switched off and on`)
    return isOn
  }
}
