/** Textbook three-phase commit in the form that a store runs. */
import {
  NOTHING,
  RuleDrivenSite,
  type SiteProtocol,
  type SiteRules,
} from '../../store/commit/site-machine.ts'
import {
  begin,
  MESSAGES,
  receive,
  restart,
  startSite,
  type ThreePhaseMessage,
  type ThreePhasePhase,
  type ThreePhaseSite,
  updateReachable,
} from './three-phase.ts'

const RULES: SiteRules<ThreePhaseSite, ThreePhaseMessage> = {
  begin,
  receive,
  resume: updateReachable,
  stored: ({ kept: stored }) => ({ phase: stored, elected: 0, attempt: 0 }),
  write: kind => ({ ...NOTHING, kind }),
  read: ({ kind }) => MESSAGES.find(known => known === kind) ?? null,
}

export const THREE_PHASE: SiteProtocol = {
  start: (self, count, votesYes) => new RuleDrivenSite(RULES, startSite(self, count, votesYes)),
  restart: ({ self, sites, phase }) =>
    new RuleDrivenSite(
      RULES,
      restart({ ...startSite(self, sites.length, true), kept: phase as ThreePhasePhase }).site,
    ),
  decision: isCommitted => RULES.write(isCommitted ? 'commit' : 'abort'),
}
