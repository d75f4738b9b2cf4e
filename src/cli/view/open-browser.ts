/** Opens a link in the user's browser. */
import { spawn } from 'node:child_process'
import type { CommandHost } from '../command-host.ts'

/** @returns the program that opens links; null unless a person sits at a terminal on a desktop */
export function openerOf({ stdout, env }: CommandHost, platform: string = process.platform): string | null {
  if (stdout.isTTY !== true) return null
  const has = (name: string): boolean => (env[name] ?? '') !== ''
  if (platform === 'darwin') return has('SSH_CONNECTION') ? null : 'open'
  if (platform === 'win32') return 'explorer'
  // A browser that sudo starts would run as root.
  return (has('DISPLAY') || has('WAYLAND_DISPLAY')) && !has('SUDO_USER') ? 'xdg-open' : null
}

/** A failure is ignored, since the link is printed, too. */
export function openBrowser(host: CommandHost, url: string): void {
  const opener = openerOf(host)
  if (opener === null) return
  spawn(opener, [url], { env: host.env, detached: true, stdio: 'ignore' })
    .on('error', () => {})
    .unref()
}
