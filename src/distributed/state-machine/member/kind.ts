/** Describes a state machine to the replication that it shares with the store. */
import { StackError } from '../../../stack/base/errors.ts'
import { type Clock, milliseconds } from '../../../stack/base/time.ts'
import { type RpcCaller, RpcError } from '../../rpc/index.ts'
import { plainKind } from '../../store/replication/plain-kind.ts'
import type { PlainReplica } from '../../store/replication/plain-replica.ts'
import type { ReplicatedKind } from '../../store/replication/replicated-state.ts'
import type { Applier } from '../applier.ts'
import { machineIdentity } from '../backup/survivor.ts'
import type { StateMachine } from '../definition.ts'
import { MachineV1Client } from '../machine-types.ts'
import { describeMember } from '../refusal.ts'
import { machineWording } from '../wording.ts'
import { AppliedMachine } from './applied.ts'
import { describeEntry } from './marks.ts'

/** The time limit has a cost for each batch of entries, so a busy follower collects them for this long. */
const APPLY_INTERVAL = milliseconds(10)

type MachineReplica = PlainReplica<AppliedMachine>

/** @param current - returns null while the member's files are not open */
export function machineKind(
  machine: StateMachine,
  clock: Clock,
  current: () => MachineReplica | null,
  events: Parameters<typeof AppliedMachine.restore>[3],
): ReplicatedKind<MachineReplica> {
  const { name } = machine
  return plainKind<AppliedMachine>({
    wording: machineWording(name),
    identity: machineIdentity(name),
    level: () => replicationLevel(machine, current()),
    tooOld: used => tooOldError(machine, used),
    describe: entry => ({ text: describeEntry(name, entry) }),
    apiOf: rpc => new MachineV1Client(rpc),
    applyInterval: APPLY_INTERVAL,
    hasEarlyHeartbeats: true,
    checkCompatible: rpc => checkJoin(rpc, name, current()?.plain.applier),
    restore: (parts, log) => AppliedMachine.restore(machine, parts, log, events, clock),
  })
}

/** The level keeps former code from starting, so it must not rise before the group runs the new version. */
function replicationLevel({ version }: StateMachine, state: MachineReplica | null): number {
  if (state === null) return version
  const { applier } = state.plain
  const isNew = applier.version === 0 && applier.fault === null
  return isNew ? version : Math.min(version, Math.max(state.level, applier.version))
}

const tooOldError = ({ name, version }: StateMachine, used: number): StackError =>
  new StackError(
    'ERR_NOT_SUPPORTED',
    `the group of ${name} runs version ${used}, and this member has version ${version}`,
    {
      hint: `start it with version ${used}: an upgrade cannot be undone`,
    },
  )

/** Most characters of a name that fit into a refusal, if they are ASCII. */
const NAME_CHARS_MAX = 36

/**
 * Decides whether a node may join the group.
 * @param applier - the leader's
 * @returns the refusal for a node that runs something else, or less than the group does. It has at most 64 bytes
 */
async function checkJoin(rpc: RpcCaller, name: string, applier?: Applier): Promise<string | null> {
  try {
    await describeMember(rpc, name)
  } catch (error) {
    if (error instanceof RpcError) throw error
    return `no member of ${name} runs there`
  }
  if (applier === undefined || applier.format === 1 || applier.version === 0) return null
  const { format, commands } = applier.capabilities
  const reply = await new MachineV1Client(rpc).capabilities(applier.version).catch(error => {
    if (error instanceof RpcError && error.status === 'PROC_UNAVAIL') return null
    throw error
  })
  if (reply === null || reply.format < format) return 'its release of Putnext is older than the group needs'
  const missing = reply.canRun ? commands.find(command => !reply.commands.includes(command)) : undefined
  if (missing === undefined) return null
  return `its code lacks the command ${missing.replace(/[^ -~]/g, '?').slice(0, NAME_CHARS_MAX)}`
}
