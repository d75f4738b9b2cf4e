/**
 * The second user's signature. A change for nearly all nodes waits in the store as a proposal, until another user
 * approves it by the hash of its content. Changes of the configuration and upgrades both use this.
 */
import { createHash } from 'node:crypto'
import { StackError } from '../../../../stack/base/errors.ts'
import { type AuditAsker, auditOf } from '../../../../stack/transport/audit.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import type { CentreContext } from '../server/parts.ts'
import { readRecords, recordText } from './records.ts'
import { canonicalText } from './tree.ts'

const PREFIX = 'centre/proposal/'
/** Most open proposals. A further one is refused. */
const PROPOSALS_MAX = 32
/** Time after which a proposal can no longer be approved, in ms. */
const PROPOSAL_TTL_MS = 24 * 3_600_000
/** Share of the known nodes from which a change needs approval, in percent. */
const WIDE_PERCENT = 80
/** Number of digits of an id that users see, and have to type at least. */
const SHORT_ID_DIGITS = 8

export interface ChangeProposal {
  /** SHA-256 of the other fields, in hexadecimal. The approver signs a request that has it. */
  readonly id: string
  /** Name of the handler that makes the change, as `upgrade.start`. */
  readonly kind: string
  /** The change for its handler, as JSON. It must leave nothing open: a package's digest, not only its name. */
  readonly change: unknown
  /** The change for the approver to read, line by line. */
  readonly lines: readonly string[]
  readonly asker: AuditAsker
  readonly atMs: number
}

/** The evidence of an approval. Its handler stores it with the change. */
export interface Approval {
  readonly proposal: ChangeProposal
  readonly approver: AuditAsker
  /** The proposal's key in the store. Remove it in the transaction of the change, so that it cannot be approved twice. */
  readonly key: string
}

/** Returns true if a change reaches enough of the known nodes to need a second user. */
export const needsApproval = (reached: number, known: number): boolean =>
  reached > 1 && reached * 100 >= known * WIDE_PERCENT

export const shortId = (id: string): string => id.slice(0, SHORT_ID_DIGITS)

/** Finds a proposal by the beginning of its id. @throws StackError `ERR_NOT_FOUND` */
export function findProposal<T extends { readonly id: string }>(proposals: readonly T[], id: string): T {
  const [found, other] = proposals.filter(one => id.length >= SHORT_ID_DIGITS && one.id.startsWith(id))
  if (found !== undefined && other === undefined) return found
  throw new StackError('ERR_NOT_FOUND', `no proposal ${id} waits for approval`, {
    hint: '"putnext config proposals" lists them; a proposal ends after a day',
  })
}

type ApprovalContext = Pick<CentreContext, 'host' | 'store'>

export class Approvals {
  private readonly context: ApprovalContext
  private readonly proposals: Map<string, ChangeProposal>
  private readonly handlers = new Map<string, (approval: Approval) => Promise<unknown>>()
  /** Ids of the proposals whose change is being made. */
  private readonly running = new Set<string>()

  constructor(context: ApprovalContext, proposals: Map<string, ChangeProposal>) {
    this.context = context
    this.proposals = proposals
  }

  /** The proposals that can still be approved, the oldest first. */
  get waiting(): ChangeProposal[] {
    const oldestMs = this.context.host.runtime.wallMs() - PROPOSAL_TTL_MS
    return [...this.proposals.values()].filter(({ atMs }) => atMs > oldestMs).sort((a, b) => a.atMs - b.atMs)
  }

  /** @param make - checks the change again, and makes it. Its result is the approver's answer; if it throws, the proposal stays */
  handle(kind: string, make: (approval: Approval) => Promise<unknown>): void {
    this.handlers.set(kind, make)
  }

  /** Stores a proposal, unless the asker has made the same one already. @throws StackError `ERR_ACCESS`, `ERR_BUSY` */
  async propose(
    { kind, change, lines }: Pick<ChangeProposal, 'kind' | 'change' | 'lines'>,
    requester: AuditAsker,
  ): Promise<ChangeProposal> {
    this.requireUser(requester, 'propose')
    const { waiting } = this
    const text = canonicalText([kind, change, requester.by])
    const same = waiting.find(one => canonicalText([one.kind, one.change, one.asker.by]) === text)
    if (same !== undefined) return same
    if (waiting.length >= PROPOSALS_MAX)
      throw new StackError('ERR_BUSY', `${PROPOSALS_MAX} proposals wait for approval already`, {
        hint: 'approve some, or end them with "putnext config reject ID"',
      })
    for (const old of [...this.proposals.values()]) if (!waiting.includes(old)) await this.remove(old.id)
    const content = {
      kind,
      change,
      lines,
      asker: requester,
      atMs: Math.floor(this.context.host.runtime.wallMs()),
    }
    const proposal = { id: createHash('sha256').update(canonicalText(content)).digest('hex'), ...content }
    await this.context.store.put(PREFIX + proposal.id, recordText(proposal))
    this.proposals.set(proposal.id, proposal)
    return proposal
  }

  /** @param id - all of it, since the approver's signature must cover the content @returns the handler's result */
  async approve(id: string, approver: AuditAsker): Promise<unknown> {
    const proposal = findProposal(this.waiting, id)
    if (proposal.id !== id)
      throw new StackError('ERR_BAD_ARGUMENT', 'an approval needs the whole id of its proposal')
    this.requireUser(approver, 'approve')
    if (approver.by === proposal.asker.by)
      throw new StackError('ERR_ACCESS', `${approver.by} made this proposal, and so cannot approve it`, {
        hint: `ask another user to run "putnext config approve ${shortId(id)}"${
          trustOf(this.context.host.runtime) === null ? '; on a shared account, with PUTNEXT_USER=NAME' : ''
        }`,
      })
    const make = this.handlers.get(proposal.kind)
    if (make === undefined)
      throw new StackError(
        'ERR_NOT_SUPPORTED',
        `this centre cannot make a change of the kind ${proposal.kind}`,
      )
    this.requireIdle(id)
    this.running.add(id)
    try {
      const result = await make({ proposal, approver, key: PREFIX + id })
      await this.remove(id)
      return result
    } finally {
      this.running.delete(id)
    }
  }

  async reject(id: string): Promise<ChangeProposal> {
    const proposal = findProposal(this.waiting, id)
    this.requireIdle(proposal.id)
    await this.remove(proposal.id)
    return proposal
  }

  private requireIdle(id: string): void {
    if (this.running.has(id))
      throw new StackError('ERR_ALREADY', `proposal ${shortId(id)} has just been approved`)
  }

  private async remove(id: string): Promise<void> {
    this.proposals.delete(id)
    await this.context.store.remove(PREFIX + id)
  }

  /** Both must be of kind `person`: otherwise one user could propose as a node, and approve as a user. */
  private requireUser({ by, request }: AuditAsker, verb: string): void {
    if (trustOf(this.context.host.runtime) === null) return
    if (by.startsWith('person:') && request !== undefined) return
    throw new StackError(
      'ERR_ACCESS',
      `only a user who signs the request can ${verb} a change for nearly all nodes, and ${by} did not`,
      {
        hint:
          auditOf(this.context.host.runtime) === null
            ? 'a centre takes signatures only for its audit log: add audit: {directory: PATH} to its file'
            : 'log in with "putnext login", and run the command again',
      },
    )
  }
}

const approvalsByContext = new WeakMap<ApprovalContext, Promise<Approvals>>()

/** The proposals of an active centre. All parts that have the same context share them. */
export function approvalsOf(context: ApprovalContext): Promise<Approvals> {
  const approvals =
    approvalsByContext.get(context) ??
    readRecords<ChangeProposal>(context.store, PREFIX).then(proposals => new Approvals(context, proposals))
  approvalsByContext.set(context, approvals)
  return approvals
}
