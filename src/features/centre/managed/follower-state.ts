/**
 * The pure core of the follower: what a managed node knows of its assignments, and what to do next. The follower gives
 * it each event, and acts on its answers. An assignment is on trial until the node has reached the centre with
 * it while its services run. Any other trial is rolled back: live if {@link Undo} is known, or by a restart.
 * A change of the network or of `trust` passes only with a new connection. After a rollback, the node waits for half of
 * `takeBackMs`: if the centre is still unreachable, it tries the change again later. If a service takes longer than
 * `takeBackMs` to start or stop, the node restarts without the change. A failed trial at a start returns to the last
 * configuration that was applied without a restart.
 */
import { isIP } from 'node:net'
import type { NodeConfig } from '../../../node/config/config.ts'
import { assert } from '../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../stack/base/time.ts'
import type { CentreConfig } from '../options.ts'
import type { Assignment } from '../service/protocol/messages.ts'
import type { Images } from './image.ts'
import { type ChangedKeys, withKeys } from './live-keys.ts'

/** Keys that may keep a new connection from the centre while the open one still works. */
const PATH_KEYS = /^(?:kind|links|routes|filter|autopush|trust|transport)\b/

/** The state of the services. It only moves forward, and `serving` and `failed` are final. */
type Phase = 'catching-up' | 'starting' | 'serving' | 'failed'

/** The part of the state that a live change replaces. */
interface Applied {
  readonly assignment: Assignment | null
  /** The configuration in force, without changes by hand; null until the first change needs it. */
  readonly config: NodeConfig | null
  readonly pending: readonly string[]
}

/** The way back from a live change that is on trial. */
interface Undo {
  readonly to: Applied
  readonly keys: readonly string[]
}

/** The facts at the moment when the node begins to check an assignment. */
interface CheckSnapshot {
  readonly phase: Phase
  readonly assignment: Assignment | null
}

/** @returns the cause for which the node must restart for `next`; null if it can apply it live */
export function restartCause(
  outset: CheckSnapshot,
  next: Assignment,
  pending: readonly string[],
): string | null {
  const { phase, assignment } = outset
  if (phase === 'starting' || phase === 'failed') return 'services that did not start'
  if (phase === 'catching-up') return pending.length > 0 ? pending.join(', ') : null
  return assignment !== null && assignment.restart !== next.restart ? 'a request of the centre' : null
}

/** Only the methods change the fields. */
export class FollowerState {
  phase: Phase = 'catching-up'
  /** The reason why the services did not start, if they did not. */
  problems: readonly string[] = []
  applied: Applied
  lastSeenId: string | null
  refusal: string | null
  /** The refused assignment, if a full disk was the reason. It is tried again after each poll that brings no other. */
  postponed: Assignment | null = null
  unreachable: string | null = 'it has not answered yet'
  isOverdue = false
  private readonly settings: Pick<CentreConfig, 'address' | 'takeBackMs'>
  private undo: Undo | null = null
  private isChanging = false
  /** Time at which a change was rolled back for cutting the node off, until the centre has answered. */
  private rolledBackAt: Instant | null = null

  constructor(
    settings: FollowerState['settings'],
    images: Pick<Images, 'current' | 'failure'>,
    now: Instant,
  ) {
    const { current, failure } = images
    this.settings = settings
    this.applied = { assignment: current, config: null, pending: [] }
    this.lastSeenId = failure?.id ?? current?.id ?? null
    // A failed way out of an upgrade ends at the image before it, which may be the very assignment that failed.
    const isInForce = failure?.id === current?.id
    this.refusal = isInForce ? null : (failure?.reason ?? null)
    if (isInForce) return
    if (failure?.code === 'cut-off') this.rolledBackAt = now
  }

  startServices(): void {
    assert(this.phase === 'catching-up', 'the services start once')
    this.phase = 'starting'
  }

  /** @param failure - the reason why they did not start, or null */
  endStart(failure: string | null): void {
    assert(this.phase === 'starting', 'only services that are starting end their start')
    this.phase = failure === null ? 'serving' : 'failed'
    if (failure !== null) this.problems = [`the services did not start: ${failure}`]
  }

  /**
   * The kind of the next poll. The answer to a proof ends the trial, and an urgent poll is answered at once.
   * @param lacksOnlyCentre - the node is on trial, and has passed all but the call to the centre
   */
  poll(lacksOnlyCentre: boolean): { isProof: boolean; isUrgent: boolean } {
    const isProof = lacksOnlyCentre && this.phase === 'serving'
    return { isProof, isUrgent: isProof || this.unreachable !== null || this.phase === 'catching-up' }
  }

  markReachable(): void {
    this.unreachable = this.rolledBackAt = null
  }

  markUnreachable(reason: string, now: Instant): void {
    const { rolledBackAt, settings } = this
    this.unreachable = reason
    if (rolledBackAt === null || now < after(rolledBackAt, milliseconds(settings.takeBackMs / 2))) return
    // Going back did not help, so the change was not the cause. Try it again when the centre is back.
    this.rolledBackAt = this.refusal = null
    this.lastSeenId = this.applied.assignment?.id ?? null
  }

  accept(id: string): void {
    assert(id === this.applied.assignment?.id, 'only the assignment in force is accepted')
    this.lastSeenId = id
    this.refusal = this.postponed = null
  }

  refuse(id: string, reason: string, postponed: Assignment | null): void {
    this.lastSeenId = id
    this.refusal = reason
    this.postponed = postponed
  }

  beginTrial(next: Assignment, running: NodeConfig, wanted: NodeConfig, keys: ChangedKeys): void {
    this.undo = { to: { ...this.applied, config: running }, keys: keys.live }
    this.applied = { assignment: next, config: withKeys(running, wanted, keys.live), pending: keys.restart }
    this.isOverdue = false
  }

  /** @returns the configuration from which the node takes the new values */
  beginChange(): NodeConfig {
    assert(!this.isChanging, 'live changes run one after the other')
    assert(this.applied.config !== null, 'a live change belongs to a trial')
    this.isChanging = true
    return this.applied.config
  }

  endChange(): void {
    assert(this.isChanging, 'only a change that has begun ends')
    this.isChanging = false
  }

  /** The own file has new values for these keys. The former configuration lacks them, so only a restart goes back now. */
  changeOwn(wanted: NodeConfig, keys: readonly string[]): void {
    const { config } = this.applied
    this.applied = { ...this.applied, config: config && withKeys(config, wanted, keys) }
    this.undo = null
  }

  mayCutOff(keys: readonly string[]): boolean {
    const needsNames = this.settings.address.some(
      text => isIP(text) === 0 && !/^(?:[\d.]+|\[.*\])(?::\d+)?$/.test(text),
    )
    return keys.some(key => PATH_KEYS.test(key) || (needsNames && /^(?:hosts|dns)$/.test(key)))
  }

  /** @returns true if the next start is a trial again, since values that wait for it may cut the node off */
  confirm(): boolean {
    this.undo = null
    return this.mayCutOff(this.applied.pending)
  }

  /** The time of the trial is over. @returns the reason for a restart if a service hangs; null if the node is cut off */
  expire(): string | null {
    if (this.isChanging || this.phase === 'starting')
      return `a service did not start or stop within ${this.settings.takeBackMs / 1_000} s`
    this.isOverdue = true
    return null
  }

  /**
   * @param writeFailure - the reason why the node's member of a store took part in no write, if it had to
   * @returns the assignment whose trial is overdue, and the reason for refusing it
   */
  takeOverdue(writeFailure: string | null = null): { id: string; reason: string } {
    const { isOverdue, applied, settings } = this
    this.isOverdue = false
    assert(isOverdue && applied.assignment !== null, 'only the trial of an assignment is overdue')
    const within = `within ${settings.takeBackMs / 1_000} s of the change`
    const reason =
      writeFailure === null
        ? `the node did not reach the centre ${within}, and took it back`
        : `the node's store took part in no write ${within} (${writeFailure}), so the node took it back`
    return { id: applied.assignment.id, reason }
  }

  /** Returns to the state before the trial. @returns null if only a restart can do that */
  rollBack(): Undo | null {
    const { undo } = this
    this.undo = null
    if (undo !== null) this.applied = undo.to
    return undo
  }

  /** The node has gone back from an assignment that seemed to cut it off. */
  noteRollback(now: Instant): void {
    assert(this.refusal !== null, 'an assignment that was taken back is refused')
    this.rolledBackAt = now
  }
}
