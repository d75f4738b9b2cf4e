/** The private folder of this process's servers, and the watchdog that cleans up if the process is killed. */
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, chownSync, mkdirSync, mkdtempSync, realpathSync, rmSync, statSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { InstalledServer, ServerPlace } from './description.ts'

export const SYSTEM_PATH = '/usr/local/bin:/usr/bin:/bin'

/**
 * Reads the latest process ids and the latest folder of a run, until the pipe closes. Each process is stopped before
 * its children are listed, so that it makes no more.
 */
const WATCHDOG = `
while read -r kind value; do
  case $kind in pids) pids=$value ;; folder) folder=$value ;; esac
done
end() {
  kill -STOP "$1"
  for child in $(cat /proc/"$1"/task/*/children); do end "$child"; done
  kill -KILL "$1"
}
for pid in $pids; do end "$pid"; done
rm -rf -- "$1" "$folder" || { sleep 1; rm -rf -- "$1" "$folder"; }
`

let workspace: { readonly folder: string; readonly watchdog: Socket } | undefined

const isOpenToAll = (folder: string): boolean =>
  (statSync(folder).mode & 1) === 1 && (folder === '/' || isOpenToAll(dirname(folder)))

/** A socket's path has at most 107 bytes, `LD_PRELOAD` cannot quote, and root's servers may run as another user. */
function temporaryFolder(): string {
  const systemTmp = realpathSync(tmpdir())
  return /^[\w./-]{1,40}$/.test(systemTmp) && (process.getuid!() !== 0 || isOpenToAll(systemTmp))
    ? systemTmp
    : '/tmp'
}

/** Identifies the data of a folder by its recipe or its sources. */
export const hashOf = (content: string | Uint8Array): string =>
  createHash('sha256').update(content).digest('hex')

export const removeFolder = (folder: string): void =>
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 })

function openWorkspace(): NonNullable<typeof workspace> {
  const folder = mkdtempSync(join(temporaryFolder(), 'putnext-servers-'))
  chmodSync(folder, 0o711)
  // In a session of its own, the watchdog survives a signal to the test runner's process group.
  const child = spawn('/bin/sh', ['-c', WATCHDOG, 'putnext-watchdog', folder], {
    detached: true,
    cwd: '/',
    env: { PATH: `${SYSTEM_PATH}:${process.env['PATH']}` },
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  const watchdog = child.stdin as Socket
  child.unref()
  watchdog.unref()
  process.once('exit', () => removeFolder(folder))
  return { folder, watchdog }
}

/** Replaces the watchdog's list of processes to kill, or its folder to remove. */
export function reportToWatchdog(kind: 'pids' | 'folder', value: string): void {
  workspace ??= openWorkspace()
  // A line break would make it remove another folder.
  workspace.watchdog.write(`${kind} ${value.includes('\n') ? '' : value}\n`)
}

export function privateFolder(name: string): string {
  workspace ??= openWorkspace()
  return join(workspace.folder, name)
}

/** Makes a folder that only the server's user can enter, with an empty folder for data. */
export function makeWorkspace(
  folder: string,
  { description, owner, directory }: InstalledServer,
): ServerPlace {
  const data = join(folder, 'data')
  for (const each of [folder, data]) {
    mkdirSync(each, { mode: 0o700 })
    if (owner) chownSync(each, owner.uid, owner.gid)
  }
  return { data, socket: join(folder, description.socket), directory }
}
