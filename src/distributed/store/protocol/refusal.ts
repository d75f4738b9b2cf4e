/** Why a store refuses a command. Nothing was changed then, unless the error's `mayHaveRun` is true. */

import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { tooOldText, UPGRADE_HINT } from '../../../stack/base/too-old.ts'
import { type GroupWording, STORE_GROUP } from './group-wording.ts'

/** A text of the shared replication takes the words for its group. */
type Wording = string | ((wording: GroupWording) => string)

export const REFUSALS = {
  'key-empty': ['ERR_BAD_ARGUMENT', 'a key has at least one byte'],
  'key-twice': ['ERR_BAD_ARGUMENT', 'a transaction changes each key once'],
  'key-missing': ['ERR_NOT_FOUND', 'the key does not exist, so it has no value or lease to keep'],
  'value-given': ['ERR_BAD_ARGUMENT', 'a value or lease was given, although the previous one is to be kept'],
  'lease-missing': ['ERR_NOT_FOUND', 'the lease does not exist: it has expired, or never was'],
  'lease-lost': ['ERR_PERMISSION', 'this lease has ended, and another client may hold it'],
  conflict: ['ERR_CONFLICT', 'another client changed what this transaction had read'],
  unreachable: ['ERR_TIMED_OUT', 'a store that the transaction needs cannot be reached'],
  locked: ['ERR_BUSY', 'a transaction over several stores that is not decided yet has these keys'],
  'other-store': ['ERR_NOT_FOUND', 'only another store answers at the addresses of this one'],
  moved: ['ERR_NOT_FOUND', 'another store has this address now'],
  decided: ['ERR_ALREADY', 'this transaction was decided before'],
  aborted: ['ERR_CONFLICT', 'a store could not do its part, or was not reached in time'],
  'aborted-full': ['ERR_DISK_FULL', 'a store could not do its part, because its disk is full'],
  undecided: ['ERR_TIMED_OUT', 'the stores have not decided in time: the transaction may still be done'],
  'no-link': [
    'ERR_NOT_SUPPORTED',
    'these stores cannot reach each other: "kernel: true" lets clients in, but a store calls only over the links of its node',
  ],
  'store-missing': ['ERR_TIMED_OUT', 'no store answers this one at that address'],
  'not-awaited': ['ERR_NOT_FOUND', 'the store at that address takes part in no unfinished transaction here'],
  'not-in-doubt': ['ERR_NOT_FOUND', 'this transaction does not wait for a decision here'],
  'store-twice': ['ERR_BAD_ARGUMENT', 'a transaction over several stores names one of them twice'],
  'savepoint-shared': [
    'ERR_NOT_SUPPORTED',
    'a lease with a savepoint covers one store, and this transaction changes several',
  ],
  'member-removed': [
    'ERR_BUSY',
    'a key of a member or a service was removed or overwritten, and others wait until it has stopped',
  ],
  'key-claimed': [
    'ERR_BUSY',
    'a lease with a savepoint has changed this key, and may have to give it back what it was',
  ],
  'rolled-back': [
    'ERR_PERMISSION',
    'the lease ended before it was released, so the changes under its savepoint are rolled back',
  ],
  'release-unknown': [
    'ERR_TIMED_OUT',
    'the store did not confirm the release, so the changes under a savepoint may be committed or rolled back',
  ],
  'savepoint-full': ['ERR_BUSY', 'too many keys were changed under a lease with a savepoint'],
  'session-lost': ['ERR_PERMISSION', 'the session has ended'],
  'lease-taken': ['ERR_ALREADY', 'a lease with this id exists'],
  compacted: ['ERR_NOT_FOUND', 'this revision is compacted: its values are no longer kept'],
  future: ['ERR_BAD_ARGUMENT', 'this revision is in the future'],
  'requests-limit': [
    'ERR_BUSY',
    'this client has as many requests under way as services.store.limits.requests allows',
  ],
  'bytes-limit': [
    'ERR_BUSY',
    'this client has as many bytes of requests under way as services.store.limits.bytes allows',
  ],
  'transactions-limit': [
    'ERR_BUSY',
    'this client has as many transactions over several stores under way as services.store.limits.transactions allows',
  ],
  'watches-limit': ['ERR_BUSY', 'this client has as many watches as services.store.limits.watches allows'],
  'leases-limit': ['ERR_BUSY', 'this client has as many leases as services.store.limits.leases allows'],
  'leases-full': ['ERR_BUSY', 'the store has as many leases as it can'],
  'ttl-range': ['ERR_BAD_ARGUMENT', 'a lease lasts at least a millisecond, and no longer than 285 years'],
  settled: [
    'ERR_ALREADY',
    'the client has the answer to this change, or does not wait for it any more: it is not done again',
  ],
  'session-full': ['ERR_BUSY', 'too many answers are kept that the client has not settled'],
  'disk-full': ['ERR_DISK_FULL', wording => `the disk of ${wording.theGroup} is full`],
  'member-older': [
    'ERR_NOT_SUPPORTED',
    wording => `that node runs an older version, which does not know all that ${wording.thisGroup} uses`,
  ],
  'upgrade-needed': [
    'ERR_NOT_SUPPORTED',
    'a member of this store runs an older version, which knows neither values above 1 MiB nor a jump of the revision',
  ],
  reopening: [
    'ERR_BUSY',
    wording => `the disk of ${wording.theGroup} refused something, and it is opened anew`,
  ],
  'not-leader': [
    'ERR_BUSY',
    wording =>
      `no member leads ${wording.thisGroup} now: that needs a majority of members that can reach each other`,
  ],
  'leader-lost': ['ERR_BUSY', wording => `this member stopped leading its ${wording.noun} meanwhile`],
  waiting: ['ERR_BUSY', wording => `${wording.thisGroup} waits to be founded, or added to one that is there`],
  'one-node': ['ERR_NOT_SUPPORTED', 'one node has this store alone'],
  'founded-before': ['ERR_ALREADY', wording => `this node belongs to a ${wording.noun} already`],
  'member-taken': [
    'ERR_CONFLICT',
    wording => `that node belongs to another ${wording.noun}, or was removed from this one`,
  ],
  'member-missing': ['ERR_NOT_FOUND', wording => `that node is not a member of ${wording.thisGroup}`],
  'member-unreachable': ['ERR_TIMED_OUT', wording => `no ${wording.noun} answers there`],
  'member-closed': ['ERR_ACCESS', 'that node does not admit the member that leads'],
  'member-silent': ['ERR_TIMED_OUT', 'that member does not answer, so it cannot lead'],
  'member-late': ['ERR_TIMED_OUT', 'that member did not take over: it is too slow, or lacks something'],
  'member-name': ['ERR_ALREADY', wording => `${wording.thisGroup} has another member of that name`],
  'member-ambiguous': [
    'ERR_BAD_ARGUMENT',
    wording => `several members of ${wording.thisGroup} have that name or address`,
  ],
  'member-upgrade': ['ERR_NOT_SUPPORTED', tooOldText('the leader')],
  'store-upgrade': ['ERR_NOT_SUPPORTED', tooOldText('another store of the transaction')],
  'member-learner': ['ERR_BUSY', 'that member has no vote yet, so it cannot lead'],
  'members-full': ['ERR_BUSY', wording => `${wording.thisGroup} has 64 members, and cannot have more`],
  'members-busy': ['ERR_BUSY', wording => `the members of ${wording.thisGroup} are changing`],
  'members-down': [
    'ERR_BUSY',
    'the members that would be left have no majority: too many of them do not answer, or lack something',
  ],
  'witness-missing': ['ERR_NOT_FOUND', 'the member that leads finds no such folder for a quorum device'],
  'witness-taken': [
    'ERR_BAD_CONFIG',
    wording => `that folder is the quorum device of another ${wording.noun}`,
  ],
  'witness-unwritable': [
    'ERR_ACCESS',
    "that quorum device cannot write to its folder: it is read-only, full, no folder, or another user's",
  ],
  'witness-unreachable': ['ERR_TIMED_OUT', 'no quorum device answers the member that leads at that address'],
  'witness-closed': ['ERR_ACCESS', 'that witness does not admit the member that leads'],
  'last-member': ['ERR_BAD_ARGUMENT', wording => `that is the last member of ${wording.thisGroup}`],
  'too-deep': ['ERR_BAD_ARGUMENT', 'transactions are nested too deeply'],
  'txn-too-long': ['ERR_MSG_TOO_LONG', 'a transaction has 4 MiB at most, less 16 KiB'],
  'answer-too-long': ['ERR_MSG_TOO_LONG', 'the answer to this transaction would be too long'],
  'too-many-wait': ['ERR_BUSY', 'too many clients wait for changes of this store'],
  'answer-lost': ['ERR_HOST', 'the change was done, but what it answered is lost'],
  denied: ['ERR_ACCESS', 'permission denied: no group of the caller may do this with these keys'],
  'login-needed': [
    'ERR_ACCESS',
    'permission denied: this store asks for a login, which its own port cannot take without "trust"',
  ],
  restored: ['ERR_BUSY', 'the store was just restored, and the former holder may still be running'],
  'not-administrator': [
    'ERR_ACCESS',
    'permission denied: only nodes and users in the group root may do this',
  ],
  'centre-keys': [
    'ERR_ACCESS',
    'permission denied: this store has a centre, and reserves its keys (centre/, lease/centre/), its users and its members',
  ],
  'user-empty': ['ERR_BAD_ARGUMENT', 'the name of the user is empty'],
  'role-empty': ['ERR_BAD_ARGUMENT', 'the name of the group is empty'],
  'name-invalid': [
    'ERR_BAD_ARGUMENT',
    'the name of a user or group has at most 64 characters, and no control characters',
  ],
  'user-taken': ['ERR_ALREADY', 'a user of this name exists'],
  'role-taken': ['ERR_ALREADY', 'a group of this name exists'],
  'user-missing': ['ERR_NOT_FOUND', 'there is no user of this name'],
  'role-missing': ['ERR_NOT_FOUND', 'there is no group of this name'],
  'role-not-granted': ['ERR_NOT_FOUND', 'the user is not in this group'],
  'roles-limit': ['ERR_BAD_ARGUMENT', 'a user is in at most 32 groups'],
  'permission-missing': ['ERR_NOT_FOUND', 'the group has no permission for exactly these keys'],
  'permission-range': ['ERR_BAD_ARGUMENT', 'the range of this permission contains no key'],
  'password-cost': ['ERR_BAD_ARGUMENT', 'the cost of a password hash is from 1 to 17'],
  'root-needed': ['ERR_CONFLICT', 'the user root and the group root stay while authentication is on'],
  'no-administrator': ['ERR_CONFLICT', 'authentication needs at least one user in the group root'],
  'people-full': ['ERR_BUSY', 'users, groups and permissions have reached their limit of 3 MiB'],
  'people-upgrade': ['ERR_NOT_SUPPORTED', 'a member of this store runs an older version, which has no users'],
  'successor-upgrade': [
    'ERR_NOT_SUPPORTED',
    'a member of this store runs an older version, which cannot record the stores that it succeeds',
  ],
  'etcd-successor': ['ERR_NOT_SUPPORTED', 'a store that is kept in etcd cannot succeed another'],
  'etcd-people': ['ERR_NOT_SUPPORTED', 'this store is kept in etcd, which has users of its own'],
  'etcd-stores': [
    'ERR_NOT_SUPPORTED',
    'a store that is kept in etcd takes no part in transactions over several',
  ],
  'etcd-away': ['ERR_BUSY', 'no member of etcd answers'],
  'etcd-other': [
    'ERR_NOT_FOUND',
    'the addresses of etcd belong to another cluster now: to use that one, restart the program or node that names them',
  ],
  'etcd-members': ['ERR_NOT_SUPPORTED', 'this store is kept in etcd, which has members of its own'],
  'etcd-jump': ['ERR_NOT_SUPPORTED', 'the revision of a store that is kept in etcd cannot jump'],
  'etcd-savepoint': ['ERR_NOT_SUPPORTED', 'a lease that is kept in etcd has no savepoint'],
  'etcd-compare': ['ERR_NOT_SUPPORTED', 'etcd cannot compare with the last change of a range in this way'],
  'etcd-operations': [
    'ERR_MSG_TOO_LONG',
    'this transaction has more operations or comparisons than etcd takes',
  ],
  'etcd-large': ['ERR_MSG_TOO_LONG', 'this transaction is larger than etcd takes'],
  'etcd-full': ['ERR_DISK_FULL', 'the database of etcd has reached its quota'],
  'etcd-key': ['ERR_BAD_ARGUMENT', 'keys that begin with the bytes FF FF are for Putnext itself'],
  'etcd-access': ['ERR_ACCESS', 'etcd wants a user and a password, which Putnext does not send'],
} as const satisfies Readonly<Record<string, readonly [code: ErrorCode, text: Wording]>>

const HINTS = new Map<string, Wording>([
  ['disk-full', wording => `make room on that disk: ${wording.theGroup} goes on by itself`],
  ['rolled-back', 'acquire the lease again, and repeat the work'],
  ['release-unknown', 'acquire the lease again, and read whether the changes are there'],
  ['lease-lost', 'stop what is done under it, and acquire it again'],
  ['conflict', 'nothing was done: begin the transaction again'],
  [
    'locked',
    'nothing was done: begin again after a short random pause; "putnext txn list NODE" shows the store that has to decide, and "putnext txn locate NODE ADDRESS" gives its new address if it has moved',
  ],
  ['aborted-full', 'nothing was done: make room on that disk, and begin again'],
  ['undecided', 'they decide as soon as a majority of them is connected; read what it changes then'],
  [
    'no-link',
    'nothing was done: join the nodes by a link, and connect to each store at the address of its node',
  ],
  ['store-missing', 'name a running member, at an address that this node has a route to'],
  [
    'not-awaited',
    'a store that was restored from a backup is another store: decide with "putnext txn resolve" then',
  ],
  ['upgrade-needed', 'upgrade all members, and start those that are down'],
  ['people-upgrade', 'upgrade all members, and start those that are down'],
  ['denied', '"putnext whoami" shows your groups; an administrator permits keys with "putnext group allow"'],
  [
    'login-needed',
    'use the etcd API with a user; or run the command on a member, and name that node; or give the nodes "trust", and use "putnext login"',
  ],
  ['restored', 'nothing was done: try again in a minute'],
  ['not-administrator', 'log in as an administrator, or run the command on a node and name that node'],
  [
    'centre-keys',
    "leave those keys out, or add the caller to trust.allow.centre-keys on the store's nodes. A replicated store must also name its members in trust.allow.raft",
  ],
  ['user-taken', '"putnext user passwd" and "putnext user groups" change a user'],
  ['user-missing', '"putnext user list" lists the users'],
  ['role-missing', '"putnext group list" lists the groups'],
  ['role-not-granted', '"putnext user list" shows the groups of each user'],
  ['permission-missing', '"putnext group list" shows the permissions'],
  ['root-needed', 'run "etcdctl auth disable" first'],
  ['no-administrator', 'add an administrator first: "putnext user add NODE NAME --group root"'],
  ['people-full', 'remove some, or permit a prefix in place of many keys'],
  ['store-twice', 'change all that is in one store by one transaction'],
  ['savepoint-shared', 'take a lease without a savepoint: the transaction is done as a whole or not at all'],
  ['member-removed', 'nothing was done: try again when its lease has ended'],
  ['key-claimed', 'nothing was done: try again when the lease has ended, or name its holder if that is you'],
  ['unreachable', 'nothing was done: begin again when all stores answer'],
  ['answer-too-long', 'nothing was done: ask for fewer values, by "limit", "keysOnly" or without "previous"'],
  ['txn-too-long', 'do it in smaller steps'],
  ['ttl-range', 'give its time in milliseconds, as 10_000'],
  ['too-many-wait', 'ask again later'],
  [
    'watches-limit',
    'end some, watch a prefix instead of many keys, or raise that limit in the configuration of the node',
  ],
  ['answer-lost', 'read what it has changed'],
  ['etcd-stores', 'change all that belongs together by one transaction'],
  ['etcd-members', '"etcdctl member list" shows them'],
  ['etcd-savepoint', 'undo by your own transaction what an unfinished holder left'],
  ['etcd-operations', 'do it in smaller steps, or start etcd with a larger --max-txn-ops'],
  ['etcd-large', 'do it in smaller steps, or start etcd with a larger --max-request-bytes'],
  ['etcd-full', 'compact and defragment it, and disarm its alarm: "etcdctl alarm disarm"'],
  [
    'etcd-away',
    'look at the addresses in services.store of the node, and whether etcd runs there; the node asks over its own links, where 127.0.0.1 is the node itself and not its host',
  ],
  ['etcd-access', 'let Putnext have a cluster without authentication'],
  [
    'waiting',
    wording =>
      `${wording.command('found')} begins a ${wording.noun}, and ${wording.command('add')} takes this node into one`,
  ],
  [
    'one-node',
    'copy what it has, write "replicated: true" and a new directory in services.store, and start the node again',
  ],
  ['founded-before', 'add other nodes to it; or remove its directory, if its data may be deleted'],
  ['member-taken', 'stop it, remove its directory, if its data may be deleted, and start it again'],
  [
    'not-leader',
    wording =>
      `start members, or repair the network between them: ${wording.command('members')} lists the members, and the event ${wording.eventPrefix}.no-leader in their logs says why`,
  ],
  ['leader-lost', 'read whether it was done, and do it again if not: another member leads in a moment'],
  ['reopening', 'read whether it was done, and do it again if not, in a moment'],
  ['session-lost', 'read whether it was done, and connect anew'],
  ['member-missing', wording => `${wording.command('members')} lists the members`],
  ['member-unreachable', wording => `look at the address, and whether that node has ${wording.aMember}`],
  [
    'member-silent',
    wording => `start it, or choose another one: ${wording.command('members')} shows which members answer`,
  ],
  [
    'member-late',
    wording =>
      `try again when ${wording.command('members')} shows it without "behind", or choose another one`,
  ],
  [
    'member-name',
    wording => `remove that one first; or give the new one another "name" in ${wording.configKey}`,
  ],
  ['member-ambiguous', wording => `give the ID of one: ${wording.command('members')} shows the IDs`],
  ['member-upgrade', UPGRADE_HINT],
  ['member-older', UPGRADE_HINT],
  ['store-upgrade', UPGRADE_HINT],
  ['member-learner', 'wait until it has caught up, or choose another one'],
  ['members-full', wording => `remove one first: ${wording.command('members')} lists the members`],
  ['members-busy', 'try again in a moment'],
  [
    'members-down',
    wording =>
      `nothing was changed: start those that are down, and wait until ${wording.command('members')} shows no member behind; or remove them first`,
  ],
  [
    'member-closed',
    'list the members in the settings of that node, as in "from: [10.0.0.0/24]": its log has the line to add',
  ],
  ['witness-closed', 'list the members in services.witness of that node, as in "from: [10.0.0.0/24]"'],
  ['witness-missing', 'make it, or mount it, on all members'],
  ['witness-taken', wording => `name a folder of its own for each ${wording.noun}`],
  ['witness-unwritable', 'make room there, or let the user of the node write to it, then try again'],
  [
    'witness-unreachable',
    'start a node there with services: {witness: {directory: DIRECTORY}}, or look at address and port',
  ],
  [
    'last-member',
    wording => `to end a ${wording.noun} that is not needed, stop its node and remove its directory`,
  ],
])

export type RefusalReason = keyof typeof REFUSALS

const INDETERMINATE: readonly string[] = [
  'disk-full',
  'reopening',
  'leader-lost',
  'release-unknown',
  'session-lost',
  'answer-lost',
  'etcd-away',
  // etcd applies the change that exceeds its quota, and then refuses it.
  'etcd-full',
  'undecided',
] satisfies RefusalReason[]

const UNDER_WAY = '; what was under way may have been done'
/** The ends of refusals' texts, which do not apply to a call that changed nothing. */
const MAY_HAVE_RUN_SUFFIXES: ReadonlyMap<string, string> = new Map<RefusalReason, string>([
  ['disk-full', UNDER_WAY],
  ['reopening', UNDER_WAY],
  ['leader-lost', UNDER_WAY],
  ['etcd-away', UNDER_WAY],
  ['session-lost', ', so it is not known whether the change was done before'],
])

/** Adapts a hint that was written for the other outcome. */
export function hintFor(mayHaveRun: boolean, defaultHint: string | undefined): string {
  const isRemedy = defaultHint !== undefined && !/\b(?:was|been) (?:done|changed)/.test(defaultHint)
  if (mayHaveRun)
    return `it may have been done: ${isRemedy ? defaultHint : 'read what it changes to find out'}`
  return isRemedy ? defaultHint : 'nothing was changed: ask again'
}

/** The error with which a store rejects a command. Nothing was changed, unless `mayHaveRun` is true. */
export class StoreRefusal extends StackError {
  override readonly name = 'StoreRefusal'
  /** A key of {@link REFUSALS}. A newer store may send other reasons. */
  readonly reason: string
  /** For `compacted`: the revision before which history is gone. Null for other reasons. */
  readonly revision: bigint | null
  /** The refusal as stores send it to each other and to their clients. */
  readonly told: string
  readonly #words: GroupWording

  /**
   * @param reported - the refusal in the form that stores send, as in {@link told}
   * @param mayHaveRun - given by a caller that knows more than the reason says
   */
  constructor(reported: string, mayHaveRun?: boolean, words = STORE_GROUP) {
    const [, reason = '', revision, transport] = /^(.*?)(?: (\d+)|-over:([a-z0-9-]+))?$/s.exec(reported)!
    const [code, wording] = Object.hasOwn(REFUSALS, reason)
      ? REFUSALS[reason as RefusalReason]
      : (['ERR_PROTOCOL', reason] as const)
    const plain = typeof wording === 'function' ? wording(words) : wording
    const advice = HINTS.get(reason)
    const general = typeof advice === 'function' ? advice(words) : advice
    const text = transport === undefined ? plain : `${plain} over the transport ${transport}`
    const known = revision === undefined ? general : `revision ${revision} and later ones are known`
    const defaultHint =
      transport === undefined ? known : `that node needs "transport: ${transport}" too; also ${known}`
    const isUnsure = mayHaveRun ?? INDETERMINATE.includes(reason)
    const hint = isUnsure === INDETERMINATE.includes(reason) ? defaultHint : hintFor(isUnsure, defaultHint)
    super(code, isUnsure ? text + (MAY_HAVE_RUN_SUFFIXES.get(reason) ?? '') : text, {
      mayHaveRun: isUnsure,
      ...(hint === undefined ? {} : { hint }),
    })
    this.reason = reason
    this.revision = revision === undefined ? null : BigInt(revision)
    this.told = reported
    this.#words = words
  }

  /** How it speaks of the group that refused. @internal */
  get wording(): GroupWording {
    return this.#words
  }
}

/** The refusal of a transaction over several stores that is certainly aborted, even if a step of it may have run. */
export function asAborted(refusal: StoreRefusal): StoreRefusal {
  if (!refusal.mayHaveRun) return refusal
  return new StoreRefusal(refusal.code === 'ERR_DISK_FULL' ? 'aborted-full' : 'aborted')
}

export function refuseIf(condition: boolean, reason: RefusalReason): void {
  if (condition) throw new StoreRefusal(reason)
}

/** Refuses a change because a peer does not answer, which may lack the leader's transport. */
export function refuseUnreachable(reason: RefusalReason, transport = 'tcp'): never {
  throw new StoreRefusal(transport === 'tcp' ? reason : `${reason}-over:${transport}`)
}

/** @param compacted - the revision before which history is gone */
export function refuseCompacted(condition: boolean, compacted: bigint): void {
  if (condition) throw new StoreRefusal(`${'compacted' satisfies RefusalReason} ${compacted}`)
}

/** The result of `action`, or its refusal in the form that a store sends. */
export async function refusalOr<T>(action: () => Promise<T>): Promise<T | string> {
  try {
    return await action()
  } catch (error) {
    if (error instanceof StoreRefusal) return error.told
    throw error
  }
}
