/** The Unix socket that a node listens on. Only its owner may connect. A dead node's socket file is replaced. */
import { type BigIntStats, chmodSync, lstatSync, mkdirSync, unlinkSync } from 'node:fs'
import { connect, type Server } from 'node:net'
import { dirname } from 'node:path'
import { threadId } from 'node:worker_threads'
import { StackError } from '../base/errors.ts'
import { linuxHint } from './host-error.ts'

/** sun_path of unix(7) holds 108 bytes with the ending zero. */
export const SOCKET_PATH_BYTES_MAX = 107
/** The bound on this system: macOS has four bytes less. */
export const SOCKET_PATH_BYTES_HERE: number = process.platform === 'darwin' ? 103 : SOCKET_PATH_BYTES_MAX
/** Owner only: rw------- */
const MODE = 0o600
const UMASK = 0o177
const PROBE_TIMEOUT_MS = 1_000

/**
 * Options for the stat of anything that may be a socket or a pipe. Node's `realpathSync` reads the mode that the last plain
 * stat left, and follows no links after one of those. Where node_modules has links, as with pnpm, a package then loads twice.
 */
export const SOCKET_SAFE = { bigint: true } as const

/** @returns undefined if there is no such file */
export const statSocketFile = (path: string): BigIntStats | undefined =>
  lstatSync(path, { ...SOCKET_SAFE, throwIfNoEntry: false })

/** Removes the file if it is there. `rmSync` would make a plain stat; see {@link SOCKET_SAFE}. */
export function removeSocketFile(path: string): void {
  try {
    unlinkSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}

/** Creates a state directory that only its owner can read. @throws StackError `ERR_ACCESS` */
export function makeStateDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 })
  } catch (cause) {
    throw new StackError('ERR_ACCESS', `cannot make the directory ${path}`, {
      cause,
      hint: 'choose another one with PUTNEXT_STATE_DIR',
    })
  }
}

export function checkSocketPath(path: string): void {
  if (process.platform === 'win32')
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      'a running node needs a Unix socket, and Node has none on Windows',
      {
        hint: linuxHint(),
      },
    )
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_HERE)
    throw new StackError(
      'ERR_BAD_CONFIG',
      `the socket path ${path} is longer than ${SOCKET_PATH_BYTES_HERE} bytes`,
    )
}

/**
 * Creates a socket file.
 * @param listen - must create the file synchronously
 * @throws StackError `ERR_ADDR_IN_USE` if a node is listening there or the file is not a socket; `ERR_ACCESS`;
 * `ERR_BAD_CONFIG` if the path is too long
 */
export async function makeSocketFile<T>(path: string, listen: () => T): Promise<T> {
  checkSocketPath(path)
  makeStateDirectory(dirname(path))
  await assertFree(path)
  removeSocketFile(path)
  // The umask affects only this synchronous call. Worker threads cannot set it.
  const before = threadId === 0 ? process.umask(UMASK) : null
  try {
    return listen()
  } finally {
    if (before !== null) process.umask(before)
  }
}

/** Restricts the socket to its owner, even if the umask could not be set. */
export const restrictToOwner = (path: string): void => chmodSync(path, MODE)

/** Listens on a socket file. @throws StackError as {@link makeSocketFile} */
export async function listenOnSocket(server: Server, path: string): Promise<void> {
  const listening = await makeSocketFile(path, () => ({ done: listen(server, path) }))
  await listening.done
  // A failed accept (EMFILE) must not end the node.
  server.on('error', () => {})
  restrictToOwner(path)
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (cause: NodeJS.ErrnoException) => reject(listenError(path, cause)))
    server.listen(path, () => resolve())
  })
}

function listenError(path: string, cause: NodeJS.ErrnoException): StackError {
  if (cause.code === 'EADDRINUSE')
    return new StackError('ERR_ADDR_IN_USE', `a node already listens on ${path}`, { cause })
  return new StackError('ERR_ACCESS', `cannot listen on ${path} (${cause.code})`, {
    cause,
    hint: 'choose another path with "control" in the configuration, or PUTNEXT_STATE_DIR',
  })
}

/**
 * Checks that no node listens on a path. Call it before opening any resources for a new node.
 * @throws StackError `ERR_ADDR_IN_USE`
 */
export async function assertFree(path: string): Promise<void> {
  const found = statSocketFile(path)
  if (found === undefined) return
  if (!found.isSocket())
    throw new StackError('ERR_ADDR_IN_USE', `${path} exists and is not a socket`, {
      hint: 'choose another path, or remove that file',
    })
  if (await isListening(path))
    throw new StackError('ERR_ADDR_IN_USE', `a node already listens on ${path}`, {
      hint: 'end it with "putnext node stop", or give this one another name',
    })
}

/** Whether a process listens on a socket file. */
export function isListening(path: string): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect(path)
    const settle = (alive: boolean): void => {
      socket.destroy()
      resolve(alive)
    }
    socket.setTimeout(PROBE_TIMEOUT_MS, () => settle(true))
    socket.on('connect', () => settle(true))
    // A full backlog (EAGAIN) or a permission error means a live node; it is dead only if nothing listens on the file.
    socket.on('error', (error: NodeJS.ErrnoException) =>
      settle(error.code !== 'ECONNREFUSED' && error.code !== 'ENOENT'),
    )
  })
}
