/** The durable state of upgrades. Each change is one transaction of the store, and only then shows in memory. */
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { readRecords, recordText } from '../config/records.ts'
import type { PackageKind, Release } from '../protocol/messages.ts'
import type { UpgradeSummary } from './answers.ts'
import { isFinished, namesIn, type Upgrade, type UpgradeBatch } from './upgrade.ts'

const PREFIX = 'centre/upgrade/'
const [RUNNING, BATCH, PACKAGE, PAST] = ['running', 'batch/', 'package/', 'past/']
const HISTORY_MAX = 100
/** Most names in each list of a summary. */
const NAMES_MAX = 10

export interface StoredPackage {
  readonly kind: PackageKind
  /** The version that nodes outside an upgrade run. Null stands for the Putnext that is installed on each node. */
  readonly current: Release | null
  readonly previous: Release | null
}

/** Numbers are padded, so that the store lists them in order. */
const numberedKey = (prefix: string, number: number): string => prefix + String(number).padStart(9, '0')

export function summarizeUpgrade(
  upgrade: Upgrade,
  endedMs: number | null,
  waiting: string | null = null,
): UpgradeSummary {
  const { id, name, from, to, by, approvedBy, startedMs, state, reason, expected, batches, lost } = upgrade
  const reached = namesIn(batches)
  return {
    id,
    name,
    from: from?.version ?? null,
    to: to?.version ?? null,
    by,
    approvedBy,
    startedMs,
    endedMs,
    state: state === 'done' && batches.length === 0 ? 'stored' : state,
    reason,
    stage: batches.at(-1)?.stage ?? 0,
    reached: reached.length,
    expected,
    first: reached.slice(0, NAMES_MAX),
    lost: lost.slice(0, NAMES_MAX),
    waiting,
    hadCalls: upgrade.hadCalls,
  }
}

export class UpgradeLedger {
  packages: ReadonlyMap<string, StoredPackage> = new Map()
  running: Upgrade | null = null
  /** The upgrades that have ended, the oldest first. */
  history: readonly UpgradeSummary[] = []
  /** True after a failed write, which the store may have made all the same. Call {@link load} then. */
  isInDoubt = false
  private readonly store: StoreClient

  constructor(store: StoreClient) {
    this.store = store
  }

  /** @throws StackError `ERR_DAMAGED` */
  async load(): Promise<void> {
    const records = await readRecords<unknown>(this.store, PREFIX)
    const under = <T>(prefix: string): Map<string, T> =>
      new Map(
        [...records].flatMap(([key, value]) =>
          key.startsWith(prefix) ? [[key.slice(prefix.length), value as T]] : [],
        ),
      )
    const running = records.get(RUNNING) as Upgrade | undefined
    this.running =
      running === undefined ? null : { ...running, batches: [...under<UpgradeBatch>(BATCH).values()] }
    this.packages = under(PACKAGE)
    this.history = [...under<UpgradeSummary>(PAST).values()]
    this.isInDoubt = false
  }

  get nextId(): number {
    return (this.history.at(-1)?.id ?? 0) + 1
  }

  /** The releases whose archives are needed. */
  get releases(): Release[] {
    const stored = [...this.packages.values()].flatMap(({ current, previous }) => [current, previous])
    return [...stored, this.running?.to ?? null].filter(release => release !== null)
  }

  /** Stores the next record of an upgrade. @param usedKey - a key of the store that goes in the same transaction */
  async save(upgrade: Upgrade, nowMs: number, usedKey?: string): Promise<void> {
    const { name, from, to, batches } = upgrade
    const changes = new Map<string, unknown>()
    const packages = new Map(this.packages)
    let { history } = this
    if (isFinished(upgrade)) {
      changes.set(RUNNING, null)
      for (const at of batches.keys()) changes.set(numberedKey(BATCH, at), null)
      const summary = summarizeUpgrade(upgrade, nowMs)
      changes
        .set(numberedKey(PAST, upgrade.id), summary)
        .set(numberedKey(PAST, Math.max(0, upgrade.id - HISTORY_MAX)), null)
      history = [...history, summary].slice(-HISTORY_MAX)
    } else {
      changes.set(RUNNING, { ...upgrade, batches: [] })
      // A batch never changes, and all of them together may not fit into one value.
      for (let at = this.running?.batches.length ?? 0; at < batches.length; at++)
        changes.set(numberedKey(BATCH, at), batches[at])
    }
    if (upgrade.state === 'done') {
      packages.set(name, { kind: (to ?? from)!.kind, current: to, previous: from })
      changes.set(PACKAGE + name, packages.get(name))
    }
    await this.write(changes, usedKey)
    this.running = isFinished(upgrade) ? null : upgrade
    this.packages = packages
    this.history = history
  }

  async remove(name: string): Promise<void> {
    await this.write(new Map([[PACKAGE + name, null]]))
    this.packages = new Map([...this.packages].filter(([other]) => other !== name))
  }

  /** @param changes - values by key; null removes a key */
  private async write(changes: ReadonlyMap<string, unknown>, usedKey?: string): Promise<void> {
    const txn = this.store.begin()
    for (const [key, value] of changes)
      if (value === null) txn.remove(PREFIX + key)
      else txn.put(PREFIX + key, recordText(value))
    if (usedKey !== undefined) txn.remove(usedKey)
    this.isInDoubt = true
    await txn.commit()
    this.isInDoubt = false
  }
}
