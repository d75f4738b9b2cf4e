/** Why a member of a state machine does not answer a call. */
import { type ErrorCode, StackError } from '../../stack/base/errors.ts'
import { type RpcCaller, RpcError } from '../rpc/index.ts'
import type { MemberAddress } from '../store/client/identity.ts'
import { formatEndpoint } from './addresses.ts'
import { type DescribeReply, type MachineRefusal, MachineV1Client } from './machine-types.ts'

export const NO_LEADER = 'no member leads: that needs a majority of members that can reach each other'

/** A refusal's `detail` takes the place of its text. */
const REFUSALS = {
  'not-leader': ['ERR_BUSY', NO_LEADER],
  'leader-lost': ['ERR_BUSY', 'its leader was replaced, and the next one has not answered'],
  waiting: ['ERR_BUSY', 'its group is not founded yet: give it "members", or run "putnext cluster found"'],
  reopening: ['ERR_BUSY', 'its leader reopens its files after a disk error'],
  'disk-full': ['ERR_DISK_FULL', 'the disk of its leader is full'],
  'requests-limit': ['ERR_BUSY', 'this address has too many requests in progress'],
  'bytes-limit': ['ERR_BUSY', 'this address has too many bytes of requests in progress'],
  'handing-over': ['ERR_BUSY', 'its leader has stopped serving'],
  'other-machine': ['ERR_BAD_CONFIG', 'another state machine answers'],
  'state-differs': ['ERR_MODULE_FAULT', 'its members have different states'],
  'other-version': ['ERR_NOT_SUPPORTED', 'its members have another version than its log'],
  'txn-too-long': ['ERR_MSG_TOO_LONG', 'the calls do not fit into one entry of the log'],
  'not-administrator': ['ERR_ACCESS', 'only a node or an administrator may back up or restore it'],
  'backups-limit': ['ERR_BUSY', 'its leader is sending too many backups'],
  'no-snapshot': [
    'ERR_BUSY',
    'its leader cannot make a snapshot now, perhaps because a backup is being loaded',
  ],
  'backup-interrupted': [
    'ERR_CONN_RESET',
    'the transfer was interrupted by another, a long pause or a new leader: try again',
  ],
  'backup-unfit': ['ERR_NOT_SUPPORTED', 'its members cannot load the backup'],
  'has-data': [
    'ERR_ALREADY',
    'the group has run commands: to discard its state, add --replace, or { replace: true } in a program',
  ],
} as const satisfies Record<string, readonly [ErrorCode, string]>

export type MachineReason = keyof typeof REFUSALS

export function refusalToError({ reason, detail, mayHaveRun }: MachineRefusal): StackError {
  const [code, text] = Object.hasOwn(REFUSALS, reason)
    ? REFUSALS[reason as MachineReason]
    : (['ERR_PROTOCOL', reason] as const)
  return new StackError(code, detail || text, { mayHaveRun })
}

/** An error's message and hint, as one text for a log or a peer. */
export const messageWithHint = ({ message, hint }: { message: string; hint?: string | undefined }): string =>
  hint === undefined ? message : `${message}; ${hint}`

/**
 * Asks a server what it runs.
 * @param endpoint - for the message
 * @throws StackError `ERR_BAD_CONFIG` unless it is a member of the machine `name`; RpcError
 */
export async function describeMember(
  rpc: RpcCaller,
  name: string,
  endpoint?: MemberAddress,
): Promise<DescribeReply> {
  const where = endpoint === undefined ? 'at the address of a member' : `at ${formatEndpoint(endpoint)}`
  const wrongServerError = (label: string): StackError =>
    new StackError('ERR_BAD_CONFIG', `${label} answers ${where}`, {
      hint: `list only the addresses and ports of members of ${name}`,
    })
  const reply = await new MachineV1Client(rpc).describe().catch(error => {
    const isOtherProgram = error instanceof RpcError && error.status === 'PROG_UNAVAIL'
    throw isOtherProgram ? wrongServerError('a store or another service') : error
  })
  if (reply.machine !== name) throw wrongServerError(`the state machine ${reply.machine}`)
  return reply
}
