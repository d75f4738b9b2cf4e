/** Opens a link in the user's browser. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { CommandHost } from '../output.ts'

/** @returns the program that opens links; null unless a user sits at a terminal on a desktop */
export function findOpener({ stdout, env }: CommandHost, platform: string = process.platform): string | null {
  if (stdout.isTTY !== true) return null
  const has = (name: string): boolean => (env[name] ?? '') !== ''
  if (platform === 'darwin') return has('SSH_CONNECTION') ? null : 'open'
  if (platform === 'win32') return 'explorer'
  // A browser that sudo starts would run as root.
  return (has('DISPLAY') || has('WAYLAND_DISPLAY')) && !has('SUDO_USER') ? 'xdg-open' : null
}

/**
 * Every user can read a process's arguments, so a link with a ticket goes through a private file, which lasts until
 * `signal` aborts. A failure of the opener is ignored, since the link is printed, too.
 */
export function openBrowser(host: CommandHost, url: string, signal: AbortSignal): void {
  const opener = findOpener(host)
  if (opener === null) return
  spawn(opener, [url.includes('?') ? redirectFile(url, signal) : url], {
    env: host.env,
    detached: true,
    stdio: 'ignore',
  })
    .on('error', () => {})
    .unref()
}

function redirectFile(url: string, signal: AbortSignal): string {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-view-'))
  signal.addEventListener('abort', () => rmSync(folder, { recursive: true, force: true }))
  const file = join(folder, 'page.html')
  writeFileSync(file, `<!doctype html><meta http-equiv="refresh" content="0; url=${url}">\n`, { mode: 0o600 })
  return file
}
