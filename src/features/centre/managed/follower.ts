/**
 * The follower of a managed node. It holds one long poll at the centre, and applies each assignment: live where it can,
 * and through the supervisor where it must restart. This file has the I/O and the timers, and `FollowerState` decides.
 */

import { UsedStores } from '../../../distributed/store/client/used-stores.ts'
import { configuredServices } from '../../../node/config/services.ts'
import { takeOver } from '../../../node/links/take-over.ts'
import { ownAddress } from '../../../node/network/live-addresses.ts'
import type { StartContext } from '../../../node/steps.ts'
import { backoff, pause } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { auditOf } from '../../../stack/transport/audit.ts'
import { CallTally, callTallies } from '../../../stack/transport/call-tally.ts'
import type { CentreConfig } from '../options.ts'
import { openCentreLink } from '../service/client/link.ts'
import type { Assignment, CentreLink, NodeFile, Report } from '../service/protocol/messages.ts'
import { applyLive } from './apply-live.ts'
import { centreSockets } from './centre-sockets.ts'
import { checkAssignment } from './check-assignment.ts'
import { CriticalServices } from './critical-services.ts'
import { FollowerState, restartCause } from './follower-state.ts'
import type { FollowerStatus } from './follower-status.ts'
import { collectHealth, recentCrashes, truncateMessage } from './health.ts'
import type { FailureCode, Keeping } from './image.ts'
import { changedKeys, withKeys } from './live-keys.ts'
import { managedConfig } from './managed-config.ts'
import type { ManagedNode, NodeFollower } from './node-parts.ts'

/** Pause after a failed call, in ms. It doubles with each failure in a row, and a random half of it is left out. */
const PAUSE_MS_MIN = 100
const PAUSE_MS_MAX = 5_000
/** Time between the reports of a node that downloads, in ms. */
const DOWNLOAD_REPORT_MS = 4_000
/** Time before the first of them, in ms. Its handshake must not wait behind the queue that builds up on a slow link. */
const FIRST_REPORT_MS = 500
/** Longest time that an assignment waits for services that are starting, in ms. Then the node restarts for it. */
const STARTING_MS = 5_000

const reasonOf = (error: unknown): string =>
  truncateMessage(error instanceof Error ? error.message : String(error))

export class CentreFollower implements NodeFollower {
  readonly serving: Promise<void>
  private readonly node: ManagedNode
  private readonly parts: StartContext
  private supervisor: Keeping
  private readonly settings: CentreConfig
  private readonly host: SocketHost
  private readonly stores = new UsedStores()
  private link: CentreLink
  private onServing: () => void = () => {}
  private readonly state: FollowerState
  private readonly critical: CriticalServices
  private failures = 0
  private isEnded = false
  /** Ends the current poll, download or pause. */
  private waiting = new AbortController()
  private readonly catchUp = new Timer(() => {
    this.log(
      'warn',
      'centre.not-waiting',
      'the centre has not answered: the services start with the last known values',
    )
    void this.serve()
  })
  private readonly trial = new Timer(() => this.onTrialTimeout())

  private constructor(node: ManagedNode, parts: StartContext, supervisor: Keeping, host: SocketHost) {
    this.node = node
    this.parts = parts
    this.supervisor = supervisor
    this.settings = node.config.centre!
    this.host = host
    this.link = openCentreLink(node.features, host, this.settings.address, this.stores)
    this.state = new FollowerState(this.settings, supervisor.images, node.runtime.clock.now())
    this.critical = new CriticalServices({
      time: node.runtime,
      services: parts.services,
      toleratedMs: this.settings.takeBackMs / 2,
      isUpgrading: () => supervisor.images.current?.onTrial === true,
      missesCentreOf: id =>
        !supervisor.images.isOnTrial && this.state.unreachable !== null && (this.stores.current ?? id) === id,
      onWritten: () => this.waiting.abort(),
      onBroken: reason => void this.rollBackByRestart(truncateMessage(reason)),
    })
    this.serving = new Promise(resolve => {
      this.onServing = resolve
    })
  }

  /** Also starts the services if the centre may depend on them. @throws StackError */
  static async open(
    node: ManagedNode,
    parts: StartContext,
    supervisor: Keeping | undefined,
  ): Promise<CentreFollower> {
    if (supervisor === undefined)
      throw new StackError('ERR_BAD_CONFIG', 'a node with the key "centre" needs a keeper', {
        hint: 'start it with "putnext node run FILE", in a lab or in a World',
      })
    callTallies.set(node.runtime, new CallTally())
    const follower = new CentreFollower(
      node,
      parts,
      supervisor,
      await centreSockets(node, parts.machine, supervisor.own),
    )
    if (
      configuredServices(node.features, node.config.services).some(({ info }) => info.precedesCentre === true)
    ) {
      follower.state.startServices()
      await parts.startServices()
      follower.state.endStart(null)
      follower.onServing()
    } else await parts.services.prepare()
    return follower
  }

  start(): void {
    const { catchUpMs, takeBackMs } = this.settings
    const waitMs = this.state.phase === 'serving' ? 0 : catchUpMs
    if (this.state.phase === 'catching-up') this.arm(this.catchUp, waitMs)
    if (waitMs > 0)
      this.log(
        'info',
        'centre.waiting',
        `the services wait up to ${waitMs / 1_000} s (centre.catchUpMs) for the centre, which may have newer values`,
      )
    if (this.supervisor.images.isOnTrial) {
      this.arm(this.trial, waitMs + takeBackMs)
      this.critical.requireWrite()
    }
    this.critical.watchUpgrade()
    void this.run()
  }

  stop(): void {
    this.isEnded = true
    this.critical.end()
    for (const timer of [this.catchUp, this.trial]) this.node.runtime.timers.cancel(timer)
    this.waiting.abort()
    this.link.close()
    this.onServing()
  }

  status(): FollowerStatus {
    const { applied, pending, refused, serving, health, crashes } = this.report()
    const releases = this.state.applied.assignment?.packages ?? []
    return {
      address: this.settings.address,
      unreachable: this.state.unreachable,
      applied,
      isOnTrial: this.supervisor.images.isOnTrial,
      packages: Object.fromEntries(releases.map(({ name, version }) => [name, version])),
      pending,
      refused,
      serving,
      crashes,
      problems: health.problems,
    }
  }

  async changeOwn({ links, routes, hosts, from }: NodeFile, reopen: readonly string[]): Promise<void> {
    const { node, parts } = this
    const own = { ...this.supervisor.own, links, routes, hosts, ...(from !== undefined && { from }) }
    const wanted = await managedConfig(
      this.node.features,
      own,
      this.state.applied.assignment,
      this.supervisor.images,
    )
    const keys = ['links', 'routes', 'hosts']
    const named = await parts.modules.change(
      node.config,
      withKeys(node.config, wanted, keys),
      parts.directory,
    )
    if (node.whole !== null) await node.whole.applySettings(withKeys(node.config, wanted, keys), ['modules'])
    takeOver(node, { ...wanted, links: named }, reopen)
    this.state.changeOwn(wanted, keys)
    this.supervisor = { ...this.supervisor, own }
    this.supervisor.changeOwn?.(own)
    this.waiting.abort()
  }

  private report(): Report {
    const { node, parts, state } = this
    const { assignment, pending } = this.state.applied
    const writeFailure = assignment?.onTrial === true ? this.critical.writeFailure : null
    const problems = state.problems.concat(
      writeFailure === null ? [] : `the store has taken part in no write: ${writeFailure}`,
    )
    return {
      name: node.name,
      life: node.life,
      version: parts.version,
      address: ownAddress(node),
      labels: this.settings.labels,
      own: this.supervisor.own,
      seen: state.lastSeenId,
      pending,
      refused: state.refusal,
      applied: assignment?.id ?? null,
      packages: Object.fromEntries((assignment?.packages ?? []).map(({ name, digest }) => [name, digest])),
      serving: this.state.phase === 'serving',
      health: collectHealth(node, parts, problems, this.supervisor),
      crashes: recentCrashes(this.supervisor.crashes ?? [], node.runtime.wallMs()),
    }
  }

  private async run(): Promise<void> {
    while (!this.isEnded) {
      this.waiting = new AbortController()
      const { signal } = this.waiting
      try {
        await (this.state.isOverdue ? this.rollBackCutOff() : this.follow(signal))
        this.failures = 0
      } catch (error) {
        if (signal.aborted) continue
        if (this.failures === 0) this.log('warn', 'centre.away', reasonOf(error))
        this.state.markUnreachable(reasonOf(error), this.node.runtime.clock.now())
        const ms = backoff(PAUSE_MS_MIN, PAUSE_MS_MAX, this.failures++)
        await pause(this.node.runtime, ms / 2 + this.node.runtime.identity.below(ms / 2), signal)
      }
    }
  }

  private async follow(signal: AbortSignal): Promise<void> {
    // Most services start at once, which aborts this pause and saves a report.
    if (this.state.phase === 'starting') await pause(this.node.runtime, PAUSE_MS_MIN, signal)
    signal.throwIfAborted()
    const { isProof, isUrgent } = this.state.poll(
      this.supervisor.images.isOnTrial && this.critical.writeFailure === null,
    )
    const next = await this.link.follow({ ...this.report(), ...(isUrgent && { isUrgent }) }, signal)
    signal.throwIfAborted()
    if (this.state.unreachable !== null) this.log('info', 'centre.reached', this.settings.address.join(', '))
    this.state.markReachable()
    this.node.runtime.timers.cancel(this.catchUp)
    try {
      if (isProof) await this.confirm()
      const wanted = next ?? this.state.postponed
      if (wanted !== null) await this.applyAssignment(wanted)
    } finally {
      void this.serve()
    }
  }

  /** Starts the services, unless that has happened. */
  private async serve(): Promise<void> {
    if (this.state.phase !== 'catching-up' || this.isEnded) return
    const { images } = this.supervisor
    this.state.startServices()
    try {
      await this.parts.startServices()
      this.state.endStart(null)
    } catch (error) {
      if (this.isEnded) return
      const reason = reasonOf(error)
      if (images.isOnTrial || images.current?.onTrial === true) return this.rollBackByRestart(reason)
      // The node stays within reach of its centre, which can send a repair.
      this.state.endStart(reason)
      this.log('error', 'node.no-services', reason)
    }
    this.onServing()
    this.waiting.abort()
  }

  /** @throws StackError if a download fails; the centre then sends the assignment again */
  private async applyAssignment(next: Assignment): Promise<void> {
    if (next.id !== this.state.applied.assignment?.id) {
      this.node.runtime.watcher?.mark({
        kind: 'service',
        text: `gets the assignment ${next.id.slice(0, 6)} from its centre`,
        because: [`assignment ${this.node.name} ${next.id}`],
      })
      if (this.state.phase === 'starting') await pause(this.node.runtime, STARTING_MS, this.waiting.signal)
      for (const release of next.packages) {
        if (this.isEnded || this.supervisor.images.has(release)) continue
        const archive = await this.download(next, release)
        if (
          archive === null ||
          !(await this.attempt(next, () => this.supervisor.images.add(release, archive)))
        )
          return
      }
      if (!(await this.attempt(next, () => this.change(next)))) return
    }
    this.state.accept(next.id)
  }

  /** @returns false if the node has refused the assignment, or has ended */
  private async attempt(next: Assignment, action: () => Promise<void>): Promise<boolean> {
    try {
      if (!this.isEnded) await action()
    } catch (error) {
      // A bad value or a full disk must not keep the node in an upgrade that is being rolled back.
      if (this.supervisor.images.takesBack(next)) await this.rollBackByRestart(reasonOf(error))
      else if (error instanceof StackError && error.code === 'ERR_DISK_FULL')
        this.refuse(next.id, truncateMessage(`${error.message}; the node tries again by itself`), next)
      else this.refuse(next.id, reasonOf(error))
      return false
    }
    return !this.isEnded
  }

  private refuse(id: string, reason: string, postponed: Assignment | null = null): void {
    if (postponed === null || postponed !== this.state.postponed) this.log('warn', 'centre.refused', reason)
    this.state.refuse(id, reason, postponed)
  }

  /** Goes on reporting meanwhile. @returns null if the centre's copy is damaged, or it has another assignment by then */
  private async download(
    next: Assignment,
    release: Assignment['packages'][number],
  ): Promise<Uint8Array | null> {
    const controller = new AbortController()
    const { signal } = controller
    // On the same connection, a report would time out behind a chunk of the package, and end the download.
    const reportLink = openCentreLink(this.node.features, this.host, this.settings.address, this.stores)
    const report = async (): Promise<null> => {
      for (let ms = FIRST_REPORT_MS; ; ms = DOWNLOAD_REPORT_MS) {
        await pause(this.node.runtime, ms, signal)
        if (signal.aborted) return null
        const current = await reportLink
          .follow({ ...this.report(), isUrgent: true }, signal)
          .catch(() => next)
        if (current?.id !== next.id) return null
      }
    }
    try {
      return await Promise.race([this.link.fetch(release, signal), report()])
    } catch (error) {
      if (!(error instanceof StackError) || error.code !== 'ERR_DAMAGED') throw error
      this.refuse(next.id, error.message)
      return null
    } finally {
      controller.abort()
      reportLink.close()
    }
  }

  /** @throws StackError; the node is as before then */
  private async change(next: Assignment): Promise<void> {
    const { node, parts, supervisor, state } = this
    const { phase } = state
    const { assignment } = this.state.applied
    if (next.isBlank === true && Object.keys(assignment?.values ?? {}).length > 0)
      throw new StackError(
        'ERR_BAD_CONFIG',
        'the centre has no configuration at all: restore its store, or run "putnext config apply FILE"',
      )
    const [running, wanted] = await parts.services.still(
      async () =>
        [
          this.state.applied.config ??
            (await managedConfig(this.node.features, supervisor.own, assignment, supervisor.images)),
          await checkAssignment(this.node.features, supervisor, parts.directory, assignment, next),
        ] as const,
    )
    if (this.isEnded) return
    if (wanted === null) return this.restartWith(next, 'other packages')
    const keys = changedKeys(this.node.features, running, wanted)
    const { live, restart: pending } = keys
    const cause = restartCause({ phase, assignment }, next, pending)
    if (cause !== null) return this.restartWith(next, cause)
    await supervisor.images.begin(next)
    if (this.isEnded) return
    state.beginTrial(next, running, wanted, keys)
    this.arm(this.trial, this.settings.takeBackMs)
    // A member that was unhealthy before must still accept changes: one of them may be its repair.
    const needsWrite =
      live.length > 0 && (this.critical.isHealthyMember || this.critical.writeFailure !== null)
    try {
      await this.apply(live)
      if (needsWrite) this.critical.requireWrite()
    } catch (error) {
      await this.rollBack(reasonOf(error))
      throw error
    }
    const waits = pending.length === 0 ? '' : `; after a restart: ${pending.join(', ')}`
    this.log('info', 'centre.applied', `${live.join(', ') || 'nothing has changed'}${waits}`)
    const detail = { assignment: next.id, keys: live }
    if (live.length > 0)
      auditOf(node.runtime)
        ?.record({ action: 'config.applied', detail })
        .catch(() => {})
  }

  /** Gives these keys of the node the values that the state has for them. */
  private async apply(keys: readonly string[]): Promise<void> {
    const { node, parts, settings } = this
    const config = this.state.beginChange()
    try {
      await applyLive(node, parts, withKeys(node.config, config, keys), keys)
    } finally {
      this.state.endChange()
    }
    if (this.isEnded || !this.state.mayCutOff(keys)) return
    this.link.close()
    this.link = openCentreLink(this.node.features, this.host, settings.address, this.stores)
  }

  private async confirm(): Promise<void> {
    this.node.runtime.timers.cancel(this.trial)
    await this.supervisor.images.confirm(this.state.confirm())
    this.critical.watchUpgrade()
  }

  private onTrialTimeout(): void {
    const hang = this.state.expire()
    if (hang === null) this.waiting.abort()
    else void this.rollBackByRestart(hang)
  }

  private async rollBackCutOff(): Promise<void> {
    const { writeFailure: unwritten } = this.critical
    const { id, reason } = this.state.takeOverdue(unwritten)
    if (!this.supervisor.images.isOnTrial) return
    await this.rollBack(reason, unwritten === null ? 'cut-off' : 'other')
    this.refuse(id, reason)
    // A member does not try again by itself: the others might do so at the same moment.
    if (unwritten === null) this.state.noteRollback(this.node.runtime.clock.now())
  }

  /** Ends a trial: live if that is possible, and otherwise by a restart. */
  private async rollBack(reason: string, code?: FailureCode): Promise<void> {
    const { supervisor } = this
    const undo = this.isEnded ? null : this.state.rollBack()
    if (undo === null) return this.rollBackByRestart(reason, code)
    this.critical.cancelWrite()
    this.arm(this.trial, this.settings.takeBackMs)
    try {
      await this.apply(undo.keys)
      if (this.isEnded) return
      this.node.runtime.timers.cancel(this.trial)
      await supervisor.images.goBack(reason, code)
      this.critical.watchUpgrade()
    } catch {
      return this.rollBackByRestart(reason, code)
    }
    // The assignment before this one was on trial itself.
    if (supervisor.images.current?.id !== undo.to.assignment?.id) this.restart(reason)
  }

  private async restartWith(next: Assignment, cause: string): Promise<void> {
    await this.supervisor.images.begin(next)
    this.restart(`the node restarts for ${cause}`)
  }

  private async rollBackByRestart(reason: string, code?: FailureCode): Promise<void> {
    if (this.isEnded) return
    const { supervisor, node } = this
    this.log('warn', 'centre.refused', reason)
    this.stop()
    await supervisor.images
      .goBack(reason, code)
      .catch(error => node.events.add('error', 'centre.no-image', reasonOf(error)))
    supervisor.restart(`the node goes back: ${reason}`)
  }

  private restart(reason: string): void {
    if (this.isEnded) return
    this.stop()
    this.supervisor.restart(reason)
  }

  private log(level: 'info' | 'warn' | 'error', name: string, text: string): void {
    if (!this.isEnded) this.node.events.add(level, name, text)
  }

  private arm(timer: Timer, ms: number): void {
    const { runtime } = this.node
    runtime.timers.arm(timer, after(runtime.clock.now(), milliseconds(ms)))
  }
}
