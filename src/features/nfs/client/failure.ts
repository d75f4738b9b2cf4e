/** A server's refusals and lost answers, as errors for the caller. */

import { RpcError } from '../../../distributed/rpc/outcome.ts'
import { type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import type { Mountstat3 } from '../service/protocol/mount3-types.ts'
import { Nfsstat3 } from '../service/protocol/nfs3-types.ts'
import type { FileType } from './file-stat.ts'

type StatusName = keyof typeof Nfsstat3 | keyof typeof Mountstat3

const USER_HINT =
  'the server decides by user and group, and many map root to the user nobody: name others with uid and gid (--uid, --gid). On a server of your own, "squash: none" lets root in'
const SPACE_HINT = 'remove files there, then do it again'

/** Error code, message and hint for each `nfsstat3` value. `mountstat3` values have the same meanings. */
const MEANINGS: Readonly<Record<number, readonly [code: ErrorCode, text: string, hint?: string]>> = {
  [Nfsstat3.NFS3ERR_PERM]: ['ERR_ACCESS', 'only its owner may do that', USER_HINT],
  [Nfsstat3.NFS3ERR_NOENT]: [
    'ERR_NOT_FOUND',
    'there is no such file',
    'list its directory to see what is there',
  ],
  [Nfsstat3.NFS3ERR_IO]: [
    'ERR_HOST',
    "the server's disk failed",
    "look at the server's log before you try again",
  ],
  [Nfsstat3.NFS3ERR_ACCES]: ['ERR_ACCESS', 'the server does not permit that', USER_HINT],
  [Nfsstat3.NFS3ERR_EXIST]: ['ERR_ALREADY', 'it is there already', 'remove it first, or take another name'],
  [Nfsstat3.NFS3ERR_XDEV]: [
    'ERR_NOT_SUPPORTED',
    'files cannot move to another file system',
    'copy it, and remove the old one',
  ],
  [Nfsstat3.NFS3ERR_NOTDIR]: [
    'ERR_BAD_ARGUMENT',
    'a file stands where a directory has to be',
    'name a directory, or the file without a slash behind it',
  ],
  [Nfsstat3.NFS3ERR_ISDIR]: ['ERR_BAD_ARGUMENT', 'it is a directory', 'name a file in it'],
  [Nfsstat3.NFS3ERR_INVAL]: [
    'ERR_BAD_ARGUMENT',
    'the server takes no such name or value',
    'take another name',
  ],
  [Nfsstat3.NFS3ERR_FBIG]: [
    'ERR_DISK_FULL',
    'the server takes no file of that size',
    'split it, or copy it to another export',
  ],
  [Nfsstat3.NFS3ERR_NOSPC]: ['ERR_DISK_FULL', "the server's disk is full", SPACE_HINT],
  [Nfsstat3.NFS3ERR_ROFS]: [
    'ERR_ACCESS',
    'the server allows no changes to it',
    'write to another place: exports may be for reading only, and snapshots always are',
  ],
  [Nfsstat3.NFS3ERR_NAMETOOLONG]: [
    'ERR_BAD_ARGUMENT',
    'the name is too long',
    'take a shorter one: most servers allow 255 bytes',
  ],
  [Nfsstat3.NFS3ERR_NOTEMPTY]: ['ERR_BUSY', 'the directory is not empty', 'remove first what is in it'],
  [Nfsstat3.NFS3ERR_DQUOT]: ['ERR_DISK_FULL', 'the quota is used up', SPACE_HINT],
  [Nfsstat3.NFS3ERR_STALE]: [
    'ERR_NOT_FOUND',
    'it was removed or replaced meanwhile (stale handle)',
    'do it again',
  ],
  [Nfsstat3.NFS3ERR_BADHANDLE]: [
    'ERR_PROTOCOL',
    'the server does not know its own file handle',
    'do it again: the export may be another one by now',
  ],
  [Nfsstat3.NFS3ERR_NOT_SYNC]: [
    'ERR_CONFLICT',
    'another client changed it meanwhile',
    'read it, and do it again',
  ],
  [Nfsstat3.NFS3ERR_BAD_COOKIE]: [
    'ERR_CONFLICT',
    'the server did not list the directory to its end',
    'do it again when the directory changes less',
  ],
  [Nfsstat3.NFS3ERR_NOTSUPP]: ['ERR_NOT_SUPPORTED', 'the server cannot do that'],
  [Nfsstat3.NFS3ERR_JUKEBOX]: [
    'ERR_BUSY',
    'it is locked, or the server is busy with it',
    'do it again later, or wait longer (patienceMs, --wait)',
  ],
}

/** An error reply from an NFS server: `status` is the server's status name, `path` the file concerned. */
export class FilesError extends StackError {
  override readonly name = 'FilesError'
  /** The server's status, such as `NFS3ERR_NOENT`; null for a number that NFS does not define. */
  readonly status: StatusName | null
  /** The path that the failed call named. */
  readonly path: string
  readonly #reason: string

  /** @param other - a more specific message and hint than the status's default */
  constructor(status: number, path: string, other?: { readonly text: string; readonly hint: string }) {
    const [code, defaults, advice] = MEANINGS[status] ?? ['ERR_HOST', 'the server failed']
    const { text, hint } = other ?? { text: defaults, hint: advice }
    const name = nameOf(status)
    const reason = name === null ? `${text} (status ${status})` : text
    super(code, `${path}: ${reason}`, hint === undefined ? {} : { hint })
    this.status = name
    this.path = path
    this.#reason = reason
  }

  /** The message without the path. @internal */
  get reason(): string {
    return this.#reason
  }
}

/** An export accepts none of the credentials that this client can send. */
export class UnsupportedCredentials extends StackError {
  readonly reason: string

  constructor(name: string) {
    const reason = 'the server wants other credentials than AUTH_SYS'
    super('ERR_NOT_SUPPORTED', `${name}: ${reason}`, {
      hint: 'allow "sec=sys" for this export on the server',
    })
    this.reason = reason
  }
}

/**
 * The answer to a change was lost, and the server's state does not show whether this client or another one made it. Its
 * code differs from that of a refusal, which callers take for "not done".
 */
export class UnknownChange extends StackError {
  /** @param refusal - the server's answer afterwards */
  constructor(refusal: FilesError) {
    super(
      'ERR_CONN_RESET',
      `${refusal.path}: the server's answer was lost, so the change may have been made`,
      {
        cause: refusal,
        mayHaveRun: true,
        hint: 'look at the files before you do it again: another client may have made the same change',
      },
    )
  }
}

/** As {@link isStatus}, for callers that need a state, no matter which client or attempt brought it about. */
export const hasFinalStatus = (error: unknown, ...names: readonly StatusName[]): boolean =>
  isStatus(error instanceof UnknownChange ? error.cause : error, ...names)

/** Returns an error of the same class that has the outcome of a whole operation. Several calls may share the original. */
export function withChange<E>(error: E, mayHaveRun: boolean): E {
  if (!(error instanceof StackError) || error.mayHaveRun === mayHaveRun) return error
  const copy = new StackError(error.code, error.message, 'cause' in error ? { cause: error.cause } : {})
  const hint = mayHaveRun
    ? { hint: `it may have been done, or a part of it: ${error.hint ?? 'look at the files'}` }
    : {}
  return Object.assign(Object.setPrototypeOf(copy, Object.getPrototypeOf(error)), error, { mayHaveRun }, hint)
}

/** The error for a target that is not a regular file and must not be replaced, such as a device that programs need. */
export function notRegularFileError(path: string, type: FileType): StackError {
  return new StackError('ERR_ALREADY', `${path} is a ${type}, which a file cannot replace`, {
    hint: 'name another target; to write into it, use the output of putnext fs cat',
  })
}

function nameOf(status: number): StatusName | null {
  const found = Object.entries(Nfsstat3).find(([, number]) => number === status)
  return (found?.[0] ?? null) as StatusName | null
}

/** True if the server did not answer. */
export function isUnavailable(error: unknown): boolean {
  const reason = error instanceof RpcError ? error : (error as Error).cause
  return reason instanceof RpcError && reason.outcome !== 'answered'
}

export function isStatus(error: unknown, ...names: readonly StatusName[]): boolean {
  return error instanceof FilesError && error.status !== null && names.includes(error.status)
}
