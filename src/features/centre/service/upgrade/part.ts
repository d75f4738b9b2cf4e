/** The part of a centre that keeps packages and rolls them out, with its commands. */
import * as v from 'valibot'
import { compareVersions } from '../../../../distributed/trust/signatures/claims.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { counted } from '../../../../stack/base/text/quantities.ts'
import type { AuditAsker } from '../../../../stack/transport/audit.ts'
import { type Approval, type Approvals, approvalsOf, findProposal } from '../config/approvals.ts'
import { readRelease } from '../package/release.ts'
import type { Release } from '../protocol/messages.ts'
import type { CentreCommand, CentreContext, KnownNode, UpgradePart } from '../server/parts.ts'
import type { UpgradeStarted, UpgradeStatus, UpgradeSummary } from './answers.ts'
import { Archives } from './archives.ts'
import { fleetBaseline } from './batches.ts'
import { PUTNEXT, type UpgradeConfig, UpgradeFleet } from './fleet.ts'
import { UpgradeLedger } from './ledger.ts'
import { checkProbe } from './probe.ts'
import { rollBack } from './rollout.ts'
import { UpgradeRunner } from './runner.ts'
import { packageStatuses, upgradeProblems } from './status.ts'
import { namesText, type UpgradeOptions, versionText } from './upgrade.ts'

const PROPOSAL_KIND = 'upgrade.start'
const PACKAGES_MAX = 256
const DAY_MS = 24 * 3_600_000

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const duration = v.pipe(v.number(), v.minValue(1_000), v.maxValue(DAY_MS))
const digest = v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/))
const url = v.pipe(v.string(), v.maxLength(2_000))
const OPTIONS = {
  watchMs: v.optional(duration, 30_000),
  timeoutMs: v.optional(duration, 120_000),
  isAllAtOnce: v.optional(v.boolean(), false),
  isIdleAllowed: v.optional(v.boolean()),
  probe: v.optional(url),
}
const UPLOAD = v.object({ digest, index: count, base64: v.string() })
const START = v.object({
  name: v.string(),
  version: v.string(),
  digest,
  bytes: count,
  signature: v.string(),
  isOlderAllowed: v.optional(v.boolean(), false),
  ...OPTIONS,
})
const UNDO = v.object({ name: v.optional(v.string()), ...OPTIONS })

/** A change of version, as a second user approves it. */
interface VersionChange extends UpgradeOptions {
  readonly name: string
  readonly from: Release | null
  readonly to: Release | null
}

function command<S extends v.GenericSchema>(
  changes: boolean,
  schema: S,
  run: (request: v.InferOutput<S>, requester: AuditAsker) => unknown,
): CentreCommand {
  return {
    changes,
    run(request, requester) {
      const parsed = v.safeParse(schema, request ?? {})
      if (parsed.success) return run(parsed.output, requester)
      const [issue] = parsed.issues
      throw new StackError(
        'ERR_BAD_ARGUMENT',
        `${v.getDotPath(issue) ?? 'the request'}: ${issue.message.slice(0, 200)}`,
      )
    },
  }
}

/** @throws StackError `ERR_DAMAGED` */
export async function openUpgrades(context: CentreContext, config: UpgradeConfig): Promise<UpgradePart> {
  const ledger = new UpgradeLedger(context.store)
  await ledger.load()
  return new Upgrades(context, new UpgradeFleet(context, config), ledger, await approvalsOf(context))
}

class Upgrades implements UpgradePart {
  readonly ledger: UpgradeLedger
  readonly fleet: UpgradeFleet
  readonly runner: UpgradeRunner
  private readonly context: CentreContext
  private readonly approvals: Approvals
  private readonly archives: Archives

  readonly commands = {
    // An upload changes nothing: it stays in memory until `upgrade.start` has verified it.
    'upgrade.upload': command(false, UPLOAD, ({ digest, index, base64 }, { by }) => {
      this.archives.receive(`${by} ${digest}`, index, Buffer.from(base64, 'base64'))
      return {}
    }),
    // Clients ask first, so that a wrong probe is refused before the upload.
    'upgrade.check-probe': command(false, v.object({ probe: url }), ({ probe }) => {
      checkProbe(this.context, probe)
      return {}
    }),
    'upgrade.start': command(true, START, (request, requester) =>
      this.runner.exclusively(() => this.start(request, requester)),
    ),
    'upgrade.undo': command(true, UNDO, (request, requester) =>
      this.runner.exclusively(() => this.undo(request, requester)),
    ),
    'upgrade.stop': command(true, v.object({}), (_, requester) =>
      this.runner.exclusively(() => this.stop(requester)),
    ),
    'upgrade.remove': command(true, v.object({ name: v.string() }), ({ name }) =>
      this.runner.exclusively(() => this.remove(name)),
    ),
    'upgrade.approve': command(true, v.object({ id: digest }), ({ id }, requester) =>
      this.approvals.approve(findProposal(this.proposals, id).id, requester),
    ),
    'upgrade.proposals': command(false, v.object({}), () => this.proposals),
    'upgrade.progress': command(false, v.object({ id: count }), ({ id }) => this.progress(id)),
    'upgrade.history': command(false, v.object({}), () => this.history()),
    'upgrade.status': command(false, v.object({}), () => this.status()),
  }

  constructor(context: CentreContext, fleet: UpgradeFleet, ledger: UpgradeLedger, approvals: Approvals) {
    this.context = context
    this.fleet = fleet
    this.ledger = ledger
    this.approvals = approvals
    this.archives = new Archives(context.store)
    this.runner = new UpgradeRunner(context, ledger, fleet, () => this.prune())
    approvals.handle(PROPOSAL_KIND, approval => this.runner.exclusively(() => this.onApproved(approval)))
  }

  packagesOf(node: KnownNode): ReturnType<UpgradePart['packagesOf']> {
    return this.runner.packagesOf(node)
  }

  releaseOf(name: string): Release | null {
    return this.ledger.packages.get(name)?.current ?? null
  }

  readChunk(digest: string, offset: number): Promise<Uint8Array> {
    return this.archives.readChunk(digest, offset)
  }

  problems(): string[] {
    return upgradeProblems(this, this.context.host.runtime.wallMs())
  }

  private get proposals(): (UpgradeStatus['proposals'][number] & { readonly change: VersionChange })[] {
    return this.approvals.waiting
      .filter(({ kind }) => kind === PROPOSAL_KIND)
      .map(({ id, asker: requester, lines, change }) => ({
        id,
        by: requester.by,
        lines,
        change: change as VersionChange,
      }))
  }

  private get retainedReleases(): Release[] {
    return [...this.ledger.releases, ...this.proposals.flatMap(({ change }) => change.to ?? [])]
  }

  /** A failure does no harm: the next package prunes again. */
  private prune(): Promise<void> {
    return this.archives.prune(this.retainedReleases).catch(() => {})
  }

  private verify(archive: Uint8Array, signature: string): Promise<Release> {
    const { keys } = this.context
    if (keys.length > 0) return readRelease(archive, signature, keys)
    throw new StackError('ERR_ACCESS', 'the centre trusts no key for packages', {
      hint: 'list the public key under services.centre.trusted in its node file, or under centre.trusted in a lab file',
    })
  }

  private async start(request: v.InferOutput<typeof START>, requester: AuditAsker): Promise<UpgradeStarted> {
    const { name, version, digest, bytes, signature, isOlderAllowed, ...options } = request
    const archive = this.archives.take(`${requester.by} ${digest}`, bytes)
    const to = await this.verify(archive, signature)
    // The audit entry shows the request, so the archive must be the one that it names.
    if (to.digest !== digest || to.name !== name || to.version !== version)
      throw new StackError('ERR_BAD_ARGUMENT', 'the archive is not the package that the request names')
    const { running, packages } = this.ledger
    // A command that lost its answer to a change of centres sends the request again.
    if (running?.state === 'running' && running.to?.digest === digest)
      return { upgrade: this.runner.summary! }
    this.requireIdle()
    const from = this.releaseOf(name)
    if (from?.digest === digest) return { unchanged: { name, version } }
    if (from !== null && from.kind !== to.kind)
      throw new StackError('ERR_BAD_CONFIG', `${name} is a ${from.kind}, and this package is a ${to.kind}`, {
        hint: 'give it another name',
      })
    if (from?.version === version)
      throw new StackError('ERR_ALREADY', `the centre has ${name} ${version} already, with other contents`, {
        hint: 'give the package a new version',
      })
    const installed = name === PUTNEXT ? this.fleet.nodesWith(name).map(({ report }) => report.version) : []
    const newer = (from === null ? installed : [from.version]).find(
      other => compareVersions(version, other) < 0,
    )
    if (newer !== undefined && !isOlderAllowed)
      throw new StackError('ERR_ACCESS', `${name} ${version} is older than ${newer}, which runs now`, {
        hint: 'to go back on purpose, add --allow-older, or use "putnext upgrade undo"',
      })
    if (!packages.has(name) && packages.size >= PACKAGES_MAX)
      throw new StackError('ERR_NO_BUFFERS', `the centre has ${PACKAGES_MAX} packages, which is the most`, {
        hint: 'remove one that no node uses: "putnext upgrade remove NAME"',
      })
    await this.archives.add(to, archive, this.retainedReleases)
    return this.beginOrPropose({ name, from, to, ...options }, requester)
  }

  private async undo(
    { name: named, ...options }: v.InferOutput<typeof UNDO>,
    requester: AuditAsker,
  ): Promise<UpgradeStarted> {
    this.requireIdle()
    const { history, packages } = this.ledger
    const name = named ?? history.findLast(({ state }) => state !== 'taken-back')?.name
    const stored = packages.get(name ?? '')
    if (name === undefined || stored === undefined || (stored.previous === null && name !== PUTNEXT))
      throw new StackError('ERR_NOT_FOUND', `the centre has no earlier version of ${name ?? 'any package'}`, {
        hint: '"putnext upgrade status" lists the packages',
      })
    const { current: from, previous: to } = stored
    // The key may no longer be trusted.
    if (to !== null) await this.verify(await this.archives.read(to), to.signature)
    return this.beginOrPropose({ name, from, to, ...options }, requester)
  }

  private async beginOrPropose(change: VersionChange, requester: AuditAsker): Promise<UpgradeStarted> {
    const { name, from, to, isAllAtOnce } = change
    if (change.probe !== undefined) checkProbe(this.context, change.probe)
    const users = this.stagedUsers(change).length
    if (!isAllAtOnce || users <= 1) return this.begin(change, requester.by, null)
    const lines = [`${name} ${versionText(from)} -> ${versionText(to)}, on ${counted(users, 'node')} at once`]
    if (to !== null) lines.push(`sha256 ${to.digest}`)
    return { proposal: (await this.approvals.propose({ kind: PROPOSAL_KIND, change, lines }, requester)).id }
  }

  private onApproved(approval: Approval): Promise<UpgradeStarted> {
    const change = approval.proposal.change as VersionChange
    this.requireIdle()
    if (this.releaseOf(change.name)?.digest !== change.from?.digest)
      throw new StackError('ERR_CONFLICT', `${change.name} has changed since this was proposed`, {
        hint: 'propose it again',
      })
    return this.begin(change, approval.proposal.asker.by, approval)
  }

  /** No node can run a service or module before its first version, so that needs no stages. */
  private stagedUsers({ name, from }: VersionChange): KnownNode[] {
    return from === null && name !== PUTNEXT ? [] : this.fleet.nodesWith(name)
  }

  private async begin(change: VersionChange, by: string, approval: Approval | null): Promise<UpgradeStarted> {
    const users = this.stagedUsers(change)
    const present = users.filter(({ isPresent }) => isPresent)
    if (users.length > 0 && present.length === 0)
      throw new StackError('ERR_BUSY', `no node that uses ${change.name} is present, so none can try it`, {
        hint: '"putnext centre status" names the absent nodes',
      })
    await this.runner.save(
      {
        ...change,
        id: this.ledger.nextId,
        by,
        approvedBy: approval?.approver.by ?? null,
        startedMs: this.context.host.runtime.wallMs(),
        state: users.length === 0 ? 'done' : 'running',
        expected: present.length,
        fleet: fleetBaseline([...this.fleet.usersOf(change.name).values()]),
        reason: null,
        batches: [],
        given: 0,
        passed: 0,
        powering: [],
        cycled: [],
        lost: [],
      },
      approval?.key,
    )
    return { upgrade: this.runner.summary! }
  }

  private async stop({ by }: AuditAsker): Promise<UpgradeStarted> {
    const { running } = this.ledger
    if (running === null)
      throw new StackError('ERR_NOT_FOUND', 'no upgrade runs', {
        hint: '"putnext upgrade undo" rolls back a finished upgrade',
      })
    if (running.state === 'running') await this.runner.save(rollBack(running, `stopped by ${by}`))
    return { upgrade: this.runner.summary! }
  }

  private async remove(name: string): Promise<{ name: string }> {
    this.requireIdle()
    if (!this.ledger.packages.has(name))
      throw new StackError('ERR_NOT_FOUND', `the centre has no package ${name}`, {
        hint: '"putnext upgrade status" lists them',
      })
    const users = this.releaseOf(name) === null ? [] : this.fleet.nodesWith(name).map(node => node.name)
    if (users.length > 0)
      throw new StackError('ERR_BUSY', `${name} is in use on ${namesText(users)}`, {
        hint: 'take it out of their configuration first',
      })
    await this.ledger.remove(name)
    await this.prune()
    return { name }
  }

  private requireIdle(): void {
    const { running } = this.ledger
    if (running === null) return
    throw new StackError(
      'ERR_BUSY',
      `the upgrade of ${running.name} to ${versionText(running.to)} has not ended`,
      {
        hint: 'wait for it with "putnext upgrade status --wait", or roll it back with "putnext upgrade stop"',
      },
    )
  }

  private history(): UpgradeSummary[] {
    return [...this.ledger.history, ...(this.ledger.running === null ? [] : [this.runner.summary!])]
  }

  private progress(id: number): UpgradeSummary {
    const found = this.history().find(one => one.id === id)
    if (found === undefined) throw new StackError('ERR_NOT_FOUND', `the centre has no upgrade ${id}`)
    return found
  }

  private async status(): Promise<UpgradeStatus> {
    const packages = packageStatuses(this, await this.fleet.rollCall())
    const proposals = this.proposals.map(({ id, by, lines }) => ({ id, by, lines }))
    return { upgrade: this.runner.summary, packages, proposals, problems: this.problems() }
  }
}
