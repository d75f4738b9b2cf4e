/** Where running nodes and labs are found: control sockets and records, by name. */
import { chmodSync, existsSync, lstatSync, mkdirSync, readdirSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { isOwnUser } from '../../stack/host/own-user.ts'
import {
  isListening,
  makeStateDirectory,
  removeSocketFile,
  statSocketFile,
} from '../../stack/host/socket-file.ts'

export const SOCKET_SUFFIX = '.sock'
/** File suffix of a node's IPC socket, if the configuration enables the port without giving a path. */
export const PORT_SUFFIX = '.ipc'

/** Age at which an unanswered socket file is stale, in ms. A starting node briefly has the file before it listens. */
const STALE_AFTER_MS = 60_000

export type Environment = Readonly<Record<string, string | undefined>>

/**
 * Returns the directory that holds the sockets and records of running nodes and labs. It is `PUTNEXT_STATE_DIR` if that
 * is set, and `/run/putnext` for root. Other users get `putnext` in their runtime directory, or else a per-user folder
 * in the temporary directory.
 * @throws StackError `ERR_ACCESS` if that directory belongs to another user, or others can write to it
 */
export function stateDirectory(env: Environment = process.env): string {
  const configured = env['PUTNEXT_STATE_DIR']
  if (configured !== undefined && configured !== '') return checkCustomDirectory(configured)
  if (process.geteuid?.() === 0) return ownRootDirectory()
  const runtime = env['XDG_RUNTIME_DIR']
  // A Slurm job inherits the variable of a login. On the job's machine, that directory is missing, or comes and goes.
  return !runtime || env['SLURMD_NODENAME'] ? ownTemporaryDirectory() : join(runtime, 'putnext')
}

/** A tmpfs that is mounted there, as in a container, is writable by everybody at first. */
function ownRootDirectory(): string {
  const path = '/run/putnext'
  const found = statSync(path, { throwIfNoEntry: false })
  if (found?.uid === 0 && (found.mode & 0o002) !== 0) chmodSync(path, 0o700)
  return path
}

/**
 * Any user who can put a socket into the directory gets the commands for a node, with their secrets.
 * @throws StackError `ERR_ACCESS`
 */
function checkCustomDirectory(path: string): string {
  const user = process.geteuid?.()
  if (user === undefined || !existsSync(path)) return path
  const { uid, gid, mode } = statSync(path)
  // Root may call any user's nodes.
  if (user !== 0) checkStateOwner(path)
  // With the umask 002, a user's own group may write.
  if ((mode & 0o002) !== 0 || ((mode & 0o020) !== 0 && gid !== uid && gid !== process.getegid?.()))
    throw new StackError('ERR_ACCESS', `other users can write to the state directory ${path}`, {
      hint: 'choose a private one, as with "export PUTNEXT_STATE_DIR=$(mktemp -d)"',
    })
  return path
}

/** Makes the state directory, unless it exists. @returns its path @throws StackError `ERR_ACCESS` */
export function ensureStateDirectory(env: Environment = process.env): string {
  const path = stateDirectory(env)
  makeStateDirectory(path)
  return path
}

/** Call it before a node or a lab starts there. @throws StackError `ERR_ACCESS` if the directory is another user's */
export function checkStateOwner(path: string): void {
  if (process.geteuid === undefined || !existsSync(path) || isOwnUser(statSync(path).uid)) return
  throw new StackError('ERR_ACCESS', `the state directory ${path} belongs to another user`, {
    hint: 'run the command as that user, or choose a directory that you own with PUTNEXT_STATE_DIR',
  })
}

/**
 * Any user can create directories in /tmp. So create ours before the check, which another user could otherwise outrun.
 * @throws StackError `ERR_ACCESS`
 */
function ownTemporaryDirectory(): string {
  const user = process.geteuid?.()
  // Windows has no user IDs, and gives each user a temporary directory.
  if (user === undefined) return join(tmpdir(), 'putnext')
  const path = join(tmpdir(), `putnext-${user}`)
  try {
    mkdirSync(path, { mode: 0o700 })
  } catch {
    // It exists, or cannot be made. A command that needs to write there reports the latter.
  }
  const found = lstatSync(path, { throwIfNoEntry: false })
  if (found === undefined || (found.isDirectory() && found.uid === user)) return path
  throw new StackError('ERR_ACCESS', `${path} is not ours`, {
    hint: 'choose a directory that you own with PUTNEXT_STATE_DIR',
  })
}

/** Returns the default path of a node's control socket. @param lab - the node's lab, if any */
export function controlSocketPath(node: string, lab?: string, env: Environment = process.env): string {
  const directory = lab === undefined ? stateDirectory(env) : join(stateDirectory(env), lab)
  return join(directory, `${node}${SOCKET_SUFFIX}`)
}

/** Returns the IPC socket path for a node whose file has `ipc: true`. */
export function defaultPortPath(node: string, env: Environment = process.env): string {
  return join(stateDirectory(env), `${node}${PORT_SUFFIX}`)
}

/**
 * Returns the IPC socket path for a node that configures none: next to its control socket, so it is removed with the
 * lab.
 */
export function portPathBeside(control: string): string {
  return control.replace(/\.sock$/, '') + PORT_SUFFIX
}

/** Returns the IPC socket path of a further thread. @param first - that of the node's first thread */
export const threadPortPath = (first: string, index: number): string => `${first}.${index}`

/** Removes the sockets of nodes that were killed. A lab's sockets are removed with the lab. */
export async function removeStaleSockets(directory: string): Promise<void> {
  for (const entry of existsSync(directory) ? readdirSync(directory, { withFileTypes: true }) : []) {
    const path = join(directory, entry.name)
    if (!entry.isSocket() || !(path.endsWith(SOCKET_SUFFIX) || path.endsWith(PORT_SUFFIX))) continue
    const changed = Number(statSocketFile(path)?.mtimeMs ?? Number.POSITIVE_INFINITY)
    if (Date.now() - changed > STALE_AFTER_MS && !(await isListening(path))) removeSocketFile(path)
  }
}
