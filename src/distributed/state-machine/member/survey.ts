/** A leader's question to all members: what can you run of this version? */
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { RpcError } from '../../rpc/index.ts'
import type { MemberLog } from '../../store/raft/member-log.ts'
import type { Member } from '../../store/raft/raft-types.ts'
import type { Applier } from '../applier.ts'
import { commandNamesOf, LOG_FORMAT, type MemberCapabilities } from '../capabilities.ts'
import { isHalt } from '../faults.ts'
import { type CapabilitiesReply, MachineV1Client, TrialOutcome } from '../machine-types.ts'
import type { AppliedMachine } from './applied.ts'
import type { Peers } from './peers.ts'

export interface NegotiationOptions {
  readonly runtime: Runtime
  readonly applied: AppliedMachine
  readonly raft: Pick<MemberLog, 'core'>
  readonly peers: Peers
  readonly electionMs: number
}

/** @returns the entry's index, once it is applied; null if this member has stopped leading */
export type Propose = (entry: Uint8Array) => Promise<number | null>

export interface SurveyResult extends MemberCapabilities {
  readonly id: bigint
  readonly answer: CapabilitiesReply | 'silent' | 'halted'
}

/** One member's answer. */
export function describeCapabilities(member: bigint, applier: Applier, version: number): CapabilitiesReply {
  const definition = applier.definitionFor(version)
  const trial = applier.trial?.version === version ? applier.trial : null
  return {
    member,
    format: LOG_FORMAT,
    machineVersion: applier.machine.version,
    canRun: definition !== null && !isHalt(applier.fault),
    commands: definition === null ? [] : commandNamesOf(definition),
    trial:
      trial === null
        ? TrialOutcome.UNTRIED
        : trial.failure === null
          ? TrialOutcome.PASSED
          : TrialOutcome.FAILED,
    triedAfter: trial?.commandCount ?? 0,
  }
}

/**
 * Never rejects.
 * @param onReply - is called as each member answers, which the silent ones would delay
 * @returns the voters, and the learners that answer: one that is gone must not hold up the group
 */
export async function survey(
  options: NegotiationOptions,
  version: number,
  onReply?: (member: SurveyResult) => void,
): Promise<SurveyResult[]> {
  const { all, voters, leaving } = options.raft.core.members
  const requests = all.map(async (member): Promise<SurveyResult[]> => {
    const { id, name } = member
    const surveyed = { id, name, answer: await queryCapabilities(options, member, version) }
    if (surveyed.answer === 'silent' && !voters.includes(id) && !leaving.includes(id)) return []
    onReply?.(surveyed)
    return [surveyed]
  })
  return (await Promise.all(requests)).flat()
}

async function queryCapabilities(
  { applied, raft, peers }: NegotiationOptions,
  member: Member,
  version: number,
): Promise<SurveyResult['answer']> {
  const checkReply = (reply: CapabilitiesReply): SurveyResult['answer'] =>
    reply.member !== member.id ? 'silent' : reply.canRun ? reply : 'halted'
  if (member.id === raft.core.id) return checkReply(describeCapabilities(member.id, applied.applier, version))
  // Caught here, so that the connection to a member of 0.7.0 stays open.
  const onError = (error: unknown): 'halted' => {
    if (error instanceof RpcError && error.status === 'PROC_UNAVAIL') return 'halted'
    throw error
  }
  return peers
    .call(member, rpc => new MachineV1Client(rpc).capabilities(version).then(checkReply, onError))
    .catch(() => 'silent' as const)
}

/** @returns null unless all have answered */
export function allReplies(members: readonly SurveyResult[]): CapabilitiesReply[] | null {
  const replies = members.map(({ answer }) => answer)
  return replies.every(answer => typeof answer === 'object') ? replies : null
}
