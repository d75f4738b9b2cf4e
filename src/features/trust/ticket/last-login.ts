/** Calls the authority at which a user last logged in. */
import { readFileSync } from 'node:fs'
import * as v from 'valibot'
import type { TicketPaths } from '../../../node/control/signing/ticket-paths.ts'
import { machineSockets } from '../../../node/network/machine-sockets.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'
import { authorityUrl } from '../service/authority/client/remote-authority.ts'

/** Longest wait for the authority in commands that also work without it, in ms. */
const TIMEOUT_MS = 5_000

const LAST_LOGIN = v.object({ version: v.literal(1), authority: v.string(), user: v.string() })

export function lastLogin(paths: TicketPaths): v.InferOutput<typeof LAST_LOGIN> | null {
  try {
    return v.parse(LAST_LOGIN, JSON.parse(readFileSync(paths.login, 'utf8')))
  } catch {
    // The file only supplies defaults.
    return null
  }
}

export async function onSockets<T>(action: (sockets: SocketHost) => Promise<T>): Promise<T> {
  await using sockets = machineSockets()
  return await action(sockets)
}

/** @returns the reason if that fails */
export async function callAuthority(
  paths: TicketPaths,
  signal: AbortSignal,
  action: (sockets: SocketHost, url: URL, signal: AbortSignal) => Promise<unknown>,
  waitMs = TIMEOUT_MS,
): Promise<string | null> {
  const last = lastLogin(paths)
  if (last === null) return 'the address of the CA is not known'
  const deadline = new AbortController()
  const timer = setTimeout(() => deadline.abort(), waitMs)
  try {
    await onSockets(sockets =>
      action(sockets, authorityUrl(last.authority), AbortSignal.any([signal, deadline.signal])),
    )
    return null
  } catch (error) {
    if (deadline.signal.aborted) return `the CA at ${last.authority} does not answer`
    if (error instanceof StackError) return error.message
    if (signal.aborted) return 'the request was given up'
    throw error
  } finally {
    clearTimeout(timer)
  }
}
