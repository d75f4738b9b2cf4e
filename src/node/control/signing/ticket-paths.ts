/** The folder of a user's ticket. Commands load the code for TLS and for signatures only if it has one. */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'

/** Environment variables, in the form of `process.env`. */
export type UserEnvironment = Readonly<Record<string, string | undefined>>

export interface TicketPaths {
  /** The private key, the ticket and the authority's certificate: one file, so that a login replaces all at once. */
  readonly ticket: string
  readonly root: string
  /** The authority's address and the user's name, for the next login. */
  readonly login: string
  /** The authority's revocation list, and the time of the last attempt to fetch it. */
  readonly revoked: string
  readonly fetched: string
}

/** @returns null if tickets are switched off, or the user has no folder */
export function ticketPaths(env: UserEnvironment): TicketPaths | null {
  const home = env['HOME'] || env['USERPROFILE']
  const config = env['XDG_CONFIG_HOME'] || (home ? join(home, '.config') : '')
  const given = env['PUTNEXT_TICKET_DIR'] || (config && join(config, 'putnext'))
  if (given === '' || given === 'none') return null
  const file = (name: string): string => resolve(given, name)
  return {
    ticket: file('ticket.pem'),
    root: file('root.crt'),
    login: file('login.json'),
    revoked: file('revoked.pem'),
    fetched: file('fetched.json'),
  }
}

/** @returns null if the user is not logged in */
export function existingTicketPaths(env: UserEnvironment): TicketPaths | null {
  const paths = ticketPaths(env)
  return paths !== null && existsSync(paths.ticket) ? paths : null
}
