/**
 * Adapts a site of E3PC or three-phase commit for a store: messages in wire form, and the state that the store
 * persists.
 */
import type { SiteBody, SiteState } from '../protocol/store-types.ts'
import * as e3pc from './e3pc.ts'
import type { Envelope, SiteSet, SiteStep } from './sites.ts'

export type SiteRecord = Pick<SiteState, 'phase' | 'elected' | 'attempt'>

export interface Outgoing {
  readonly to: number
  readonly body: SiteBody
}

export interface SiteMachine {
  /** State that must be durable before any message from the last step is sent. */
  readonly kept: SiteRecord
  begin(): readonly Outgoing[]
  receive(from: number, body: SiteBody): readonly Outgoing[]
  /**
   * Called after a period without messages.
   * @param reached - the sites that answer; only three-phase commit uses this
   */
  resume(reached: SiteSet): readonly Outgoing[]
}

/** A protocol by which stores decide among themselves. */
export interface SiteProtocol {
  start(self: number, count: number, votesYes: boolean): SiteMachine
  /** Continues from the state that a store kept. */
  restart(site: SiteState): SiteMachine
  /** The message with which a site announces the decision. */
  decision(isCommitted: boolean): SiteBody
}

export interface SiteRules<S, M> {
  begin(site: S): SiteStep<S, M>
  receive(site: S, envelope: Envelope<M>): SiteStep<S, M>
  resume(site: S, reached: SiteSet): SiteStep<S, M>
  stored(site: S): SiteRecord
  write(message: M): SiteBody
  /** @returns null for a message that is invalid in this protocol */
  read(body: SiteBody): M | null
}

export class RuleDrivenSite<S extends { readonly self: number }, M> implements SiteMachine {
  private readonly rules: SiteRules<S, M>
  private site: S

  constructor(rules: SiteRules<S, M>, site: S) {
    this.rules = rules
    this.site = site
  }

  get kept(): SiteRecord {
    return this.rules.stored(this.site)
  }

  begin(): readonly Outgoing[] {
    return this.applyStep(this.rules.begin(this.site))
  }

  receive(from: number, body: SiteBody): readonly Outgoing[] {
    const message = this.rules.read(body)
    return message === null
      ? []
      : this.applyStep(this.rules.receive(this.site, { from, to: this.site.self, message }))
  }

  resume(reached: SiteSet): readonly Outgoing[] {
    return this.applyStep(this.rules.resume(this.site, reached))
  }

  private applyStep({ site, sendAfterSync }: SiteStep<S, M>): readonly Outgoing[] {
    this.site = site
    return sendAfterSync.map(({ to, message }) => ({ to, body: this.rules.write(message) }))
  }
}

export const NOTHING: SiteBody = { kind: '', phase: '', round: 0, attempt: 0 }

const E3PC_RULES: SiteRules<e3pc.E3pcSite, e3pc.E3pcMessage> = {
  begin: e3pc.begin,
  receive: e3pc.receive,
  resume: e3pc.elect,
  stored: ({ kept: stored }) => stored,
  write: message => {
    if (message.kind !== 'late') return { ...NOTHING, ...message }
    return { ...NOTHING, kind: message.kind, round: message.elected }
  },
  read: ({ kind, phase, round, attempt }) => {
    switch (kind) {
      case 'vote?':
      case 'no':
        return { kind }
      case 'yes':
        return { kind }
      case 'elect':
        return { kind, round }
      case 'ready':
        return { kind, round }
      case 'late':
        return { kind, elected: round }
      case 'state':
        return isPhase(phase) ? { kind, round, phase, attempt } : null
      case 'prepare':
        return phase === 'pre-commit' || phase === 'pre-abort' ? { kind, round, phase } : null
      case 'decided':
        return phase === 'committed' || phase === 'aborted' ? { kind, phase } : null
      default:
        return null
    }
  },
}

const isPhase = (text: string): text is e3pc.E3pcPhase => e3pc.PHASES.includes(text as e3pc.E3pcPhase)

export const E3PC: SiteProtocol = {
  start: (self, count, votesYes) => new RuleDrivenSite(E3PC_RULES, e3pc.startSite(self, count, votesYes)),
  restart: ({ self, sites, phase, elected, attempt }) => {
    const stored = { phase: phase as e3pc.E3pcPhase, elected, attempt }
    return new RuleDrivenSite(
      E3PC_RULES,
      e3pc.restart({ ...e3pc.startSite(self, sites.length, true), kept: stored }),
    )
  },
  decision: isCommitted =>
    E3PC_RULES.write({ kind: 'decided', phase: isCommitted ? 'committed' : 'aborted' }),
}

/** Whether the sender has restarted in three-phase commit, and only waits for the decision of the others. */
export const isRestarted = ({ kind }: SiteBody): boolean => kind === 'what happened?'

/** @returns whether it was committed; null if the message carries no decision */
export function decisionIn({ kind, phase }: SiteBody): boolean | null {
  if (kind === 'decided') return phase === 'committed'
  return kind === 'commit' || kind === 'abort' ? kind === 'commit' : null
}
