/** The centre's part for configuration: it checks each change against all known nodes, stores it, and assigns the values. */
import * as v from 'valibot'
import { delay } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { AuditAsker } from '../../../../stack/transport/audit.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import type { Assignment, Labels } from '../protocol/messages.ts'
import type { CentreCommand, CentreContext, ConfigPart, KnownNode } from '../server/parts.ts'
import { type Approval, type Approvals, approvalsOf, needsApproval, shortId } from './approvals.ts'
import { applyEditsStrictly, CHANGES, type ConfigView, editLines } from './changes.ts'
import { type ConfigTarget, checkDocument, parseOrThrow } from './document.ts'
import {
  applyDocumentEdits,
  type ConfigChange,
  type ConfigLedger,
  lastNumber,
  readLedger,
  writeChange,
} from './ledger.ts'
import { ignoredLabels, QUERIES } from './queries.ts'
import {
  type ChangeChecks,
  type ChangeEffect,
  checkKey,
  checkValues,
  computeEffects,
  namesText,
} from './reach.ts'
import { ConfigResolver, cached, type NodeValues } from './resolver.ts'
import { entryOf } from './tree.ts'
import { unmatchedWarnings } from './unmatched.ts'

/** The kind of this part's proposals. */
const PROPOSAL_KIND = 'config'
/** Largest number of changes that wait for an earlier one. */
const WAITING_MAX = 64

export interface ChangeAnswer {
  readonly state: 'made' | 'proposed' | 'dry-run' | 'unchanged'
  /** The change's number in the history, if it was made. */
  readonly number: number | null
  /** The id of its proposal, if it was proposed. */
  readonly proposal: string | null
  readonly needsApproval: boolean
  /** The edits, as text. */
  readonly lines: readonly string[]
  readonly effects: readonly ChangeEffect[]
  /** Sentences about targets that match no node. */
  readonly warnings: readonly string[]
  /** Names of the nodes that it restarts. */
  readonly restarted: readonly string[]
  /** Names of the nodes that it reaches, but that were absent when it was made. */
  readonly absent: readonly string[]
  /** Number of the nodes that the centre knows. */
  readonly known: number
}

/** The state of a node's assignment. `pending`: it has applied all that it can without a restart. */
export interface NodeProgress {
  readonly name: string
  readonly state: 'applied' | 'pending' | 'refused' | 'absent' | 'behind'
  readonly reason: string | null
}

const optionsSchema = v.object({ message: v.optional(v.pipe(v.string(), v.maxLength(500))) })
const keySchema = v.object({ key: v.optional(v.string()) })
const idSchema = v.object({ id: v.string() })
const parseRequest = <T extends v.GenericSchema>(schema: T, request: unknown) =>
  parseOrThrow(schema, request, 'the request')

const affectedNodes = ({ effects, restarted }: ChangeAnswer): string[] => [
  ...effects.flatMap(({ nodes }) => nodes),
  ...restarted,
]

class CentreConfiguration implements ConfigPart {
  readonly commands: Record<string, CentreCommand> = {}
  private readonly context: CentreContext
  private readonly approvals: Approvals
  private readonly checks: ChangeChecks
  private view!: ConfigView
  /** The shared values with each restart number. */
  private readonly assigned = new WeakMap<NodeValues, Map<number, NodeValues & Pick<Assignment, 'restart'>>>()
  private last: Promise<unknown> = Promise.resolve()
  private waitingCount = 0

  constructor(
    context: CentreContext,
    ledger: ConfigLedger,
    approvals: Approvals,
    hasPackage: (name: string) => boolean,
  ) {
    this.context = context
    this.approvals = approvals
    this.checks = {
      features: context.features,
      hasPackage,
      restartKeysOf: (before, after) => context.restartKeysOf(before, after),
      restartedServicesOf: (before, after) => context.restartedServicesOf?.(before, after) ?? [],
      findMistakes: file => context.findMistakes(file),
      pause: () => delay(context.host.runtime, 0),
    }
    this.adopt(ledger)
    approvals.handle(PROPOSAL_KIND, approval => this.serialize(() => this.commitApproved(approval)))
    const add = (name: string, changes: boolean, run: CentreCommand['run']): void => {
      this.commands[`config.${name}`] = {
        changes,
        run: (request, requester) => {
          const { key } = parseRequest(keySchema, request)
          if (key !== undefined) checkKey(key, this.checks)
          return run(request, requester)
        },
      }
    }
    for (const [name, query] of Object.entries(QUERIES))
      add(name, false, request => query(request, this.view))
    for (const [name, changeOf] of Object.entries(CHANGES)) {
      const plan = (request: unknown) => ({
        ...changeOf(request, this.view),
        ...parseRequest(optionsSchema, request),
      })
      add(`${name}.dry-run`, false, request => this.serialize(() => this.check(plan(request))))
      add(name, true, (request, requester) =>
        this.serialize(() => this.commitOrPropose(plan(request), requester)),
      )
    }
    add('progress', false, request => ({
      nodes: parseRequest(v.object({ nodes: v.array(v.string()) }), request).nodes.map(name =>
        this.progressOf(name),
      ),
    }))
    add('proposals', false, () => ({
      proposals: approvals.waiting.map(({ id, kind, lines, asker: requester, atMs }) => ({
        id,
        kind,
        lines,
        by: requester.by,
        atMs,
      })),
    }))
    add('approve', true, async (request, requester) => ({
      result: await approvals.approve(parseRequest(idSchema, request).id, requester),
    }))
    add('reject', true, async request => ({
      id: (await approvals.reject(parseRequest(idSchema, request).id)).id,
    }))
  }

  get isBlank(): boolean {
    return lastNumber(this.view.ledger) === 0
  }

  valuesOf(node: KnownNode): NodeValues & Pick<Assignment, 'restart' | 'isBlank'> {
    const values = this.view.resolver.valuesOf(node)
    const restart = entryOf(this.view.ledger.restarts, node.name) ?? 0
    if (!this.assigned.has(values)) this.assigned.set(values, new Map())
    const { isBlank } = this
    return cached(this.assigned.get(values)!, restart, () => ({
      ...values,
      restart,
      ...(isBlank && { isBlank }),
    }))
  }

  labelsOf(node: KnownNode): Labels {
    return this.view.resolver.labelsOf(node)
  }

  problems(): string[] {
    const claims = new Map<string, string[]>()
    for (const node of this.context.nodes.values())
      for (const label of ignoredLabels(this.view, node)) cached(claims, label, () => []).push(node.name)
    return [
      ...this.approvals.waiting.map(
        ({ id, asker: requester, lines }) =>
          `${requester.by} waits for a second person (${lines[0]}): "putnext config approve ${shortId(id)}"`,
      ),
      ...[...claims].map(
        ([label, names]) =>
          `the label ${label} in the own file of ${namesText(names.sort())} is ignored: ` +
          `set it with "putnext config label", or allow it with "putnext config own-labels"`,
      ),
    ]
  }

  private resolverOf(config: ConfigLedger['config']): ConfigResolver {
    return new ConfigResolver(config, trustOf(this.context.host.runtime) !== null)
  }

  private adopt(ledger: ConfigLedger): void {
    this.view = {
      features: this.context.features,
      ledger,
      resolver: this.resolverOf(ledger.config),
      nodes: this.context.nodes,
    }
  }

  /** Runs changes one after the other, so that each is checked against the result of the one before. */
  private serialize<T>(work: () => Promise<T>): Promise<T> {
    if (this.waitingCount >= WAITING_MAX)
      throw new StackError('ERR_BUSY', `${WAITING_MAX} changes are waiting already`, { hint: 'try again' })
    this.waitingCount++
    const done = this.last.then(work).finally(() => this.waitingCount--)
    this.last = done.catch(() => {})
    return done
  }

  /** @throws StackError `ERR_BAD_CONFIG` */
  private async check({ edits, restart = [] }: ConfigChange): Promise<ChangeAnswer> {
    const { ledger, resolver, nodes } = this.view
    const next = this.resolverOf(applyDocumentEdits(ledger.config, edits))
    checkDocument(next.config)
    const changed = new Map<string, ConfigTarget>()
    for (const [section, name = '', key] of edits.map(({ path }) => path))
      if (key === 'values' && (section === 'groups' || section === 'nodes'))
        changed.set(`${section} ${name}`, [section, name])
    await checkValues([...changed.values()], next, this.checks)
    const local = edits.flatMap(({ path, after }) => (path[2] === 'local' ? ((after ?? []) as string[]) : []))
    for (const key of new Set(local)) checkKey(key, this.checks)
    const isOfNodes = edits.every(({ path }) => path[0] === 'nodes')
    const names = isOfNodes ? new Set(edits.map(({ path }) => path[1]!)) : nodes.keys()
    const candidates = [...names].sort().flatMap(name => nodes.get(name) ?? [])
    const effects = await computeEffects(candidates, [resolver, next], this.checks)
    const reached = effects.reduce((sum, effect) => sum + effect.nodes.length, restart.length)
    return {
      state: edits.length + restart.length === 0 ? 'unchanged' : 'dry-run',
      warnings: unmatchedWarnings({ resolver: next, nodes }, edits),
      number: null,
      proposal: null,
      needsApproval: needsApproval(reached, nodes.size),
      lines: editLines(this.context.features, edits),
      effects,
      restarted: restart,
      absent: [],
      known: nodes.size,
    }
  }

  private async commitOrPropose(change: ConfigChange, requester: AuditAsker): Promise<ChangeAnswer> {
    const answer = await this.check(change)
    if (answer.state === 'unchanged') return answer
    if (!answer.needsApproval) return this.commit(change, requester, answer)
    const reason = change.message === undefined ? '' : `: ${change.message}`
    const title = `${change.summary}, for ${affectedNodes(answer).length} of ${answer.known} nodes${reason}`
    const proposal = await this.approvals.propose(
      { kind: PROPOSAL_KIND, change, lines: [title, ...answer.lines] },
      requester,
    )
    return { ...answer, state: 'proposed', proposal: proposal.id }
  }

  private async commitApproved(approval: Approval): Promise<ChangeAnswer> {
    const change = approval.proposal.change as ConfigChange
    applyEditsStrictly(this.view.ledger.config, change.edits)
    return this.commit(change, approval.proposal.asker, await this.check(change), approval)
  }

  private async commit(
    change: ConfigChange,
    requester: AuditAsker,
    answer: ChangeAnswer,
    by?: Approval,
  ): Promise<ChangeAnswer> {
    const { context } = this
    const { ledger } = this.view
    const number = lastNumber(ledger) + 1
    const past = {
      ...change,
      number,
      atMs: Math.floor(context.host.runtime.wallMs()),
      asker: requester,
      reached: affectedNodes(answer).length,
    }
    const approval = by && {
      approver: by.approver,
      id: by.proposal.id,
      lines: by.proposal.lines,
      proposedMs: by.proposal.atMs,
    }
    const absent = affectedNodes(answer).filter(name => context.nodes.get(name)?.isPresent !== true)
    try {
      this.adopt(await writeChange(context.store, ledger, approval ? { ...past, approval } : past, by?.key))
    } catch (error) {
      // The store may have the change although its answer was lost.
      if (!context.signal.aborted) this.adopt(await readLedger(context.store).catch(() => ledger))
      throw error
    } finally {
      if (!context.signal.aborted) context.reassign()
    }
    return { ...answer, state: 'made', number, absent }
  }

  private progressOf(name: string): NodeProgress {
    const node = this.context.nodes.get(name)
    if (node === undefined || !node.isPresent) return { name, state: 'absent', reason: null }
    const { seen, applied, refused, serving, pending } = node.report
    const { id } = this.context.assignmentOf(node)
    if (seen === id && refused !== null) return { name, state: 'refused', reason: refused }
    if (applied !== id || !serving) return { name, state: 'behind', reason: null }
    return pending.length === 0
      ? { name, state: 'applied', reason: null }
      : { name, state: 'pending', reason: pending.join(', ') }
  }
}

/**
 * @param hasPackage - called only by commands, so the part for upgrades may open after this one
 * @throws StackError `ERR_DAMAGED`, or an error of the store
 */
export async function openConfig(
  context: CentreContext,
  hasPackage: (name: string) => boolean,
): Promise<ConfigPart> {
  return new CentreConfiguration(
    context,
    await readLedger(context.store),
    await approvalsOf(context),
    hasPackage,
  )
}
