/** Keeps other users of the machine out of a web UI that has no ticket. Under sudo they could control root's lab. */
import { existsSync, readFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { hasTcpTable, socketOwner } from '../../stack/host/proc-tcp.ts'

const ROOT = 0
const LOGIN_USER = '/proc/self/loginuid'
const FORBIDDEN = 'HTTP/1.1 403 Forbidden\r\ncontent-type: text/plain\r\nconnection: close\r\n\r\n'
const REFUSAL =
  'Only the user who started this web UI may open it. To share it, repeat the command with --ticket.'
/** Longest time for which a refused client may keep its connection, in ms. */
const LINGER_MS = 2_000

/** This user and root; for root also the user who logged in, and who probably runs the browser. */
function admittedUsers(): number[] {
  const user = process.geteuid?.() ?? ROOT
  if (user !== ROOT) return [user, ROOT]
  const loggedIn = existsSync(LOGIN_USER) ? readFileSync(LOGIN_USER, 'latin1') : undefined
  return [ROOT, ...[process.env['SUDO_UID'], loggedIn].filter(Boolean).map(Number)]
}

function isOfOwnUser({ remoteAddress, remotePort = 0, localAddress, localPort = 0 }: Socket): boolean {
  if (remoteAddress === undefined || localAddress === undefined) return false
  const client = { address: remoteAddress, port: remotePort }
  try {
    const owner = socketOwner(client, { address: localAddress, port: localPort })
    return owner !== null && admittedUsers().includes(owner)
  } catch {
    // The process has no descriptor left to read the table with.
    return false
  }
}

/** Answers a client of another user with an error. Only Linux can name the user. @returns false if it was refused */
export function admitOwnUser(socket: Socket, refusal = REFUSAL): boolean {
  if (!hasTcpTable() || isOfOwnUser(socket)) return true
  socket.on('error', () => {})
  socket.resume().end(`${FORBIDDEN}${refusal}\n`)
  setTimeout(() => socket.destroy(), LINGER_MS).unref()
  return false
}
