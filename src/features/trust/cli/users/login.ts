/** `putnext login`, `whoami` and `logout`. */

import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import {
  type Certificate,
  certificatesPem,
  identityOf,
} from '../../../../distributed/trust/certificates/certificate.ts'
import { readCertificates } from '../../../../distributed/trust/certificates/files.ts'
import { HeldCredentials } from '../../../../distributed/trust/certificates/held-credentials.ts'
import { certifiedKeyOf } from '../../../../distributed/trust/certificates/issue.ts'
import { enableTrust } from '../../../../distributed/trust/tls/enable.ts'
import { RefusedAsRevoked } from '../../../../distributed/trust/tls/errors.ts'
import {
  existingTicketPaths,
  type TicketPaths,
  ticketPaths,
} from '../../../../node/control/signing/ticket-paths.ts'
import { hasCause, StackError } from '../../../../stack/base/errors.ts'
import { timeText } from '../../../../stack/base/text/quantities.ts'
import { quoteIfNeeded } from '../../../../stack/base/text/shell.ts'
import { replaceFile, writeError } from '../../../../stack/host/file/write-file.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { isRootFile } from '../../../shared/cli/remote/root-fingerprint.ts'
import { fetchRoot } from '../../service/authority/client/join.ts'
import { logIn, loginServer } from '../../service/authority/client/login.ts'
import { authorityUrl, RemoteAuthority } from '../../service/authority/client/remote-authority.ts'
import { callAuthority, lastLogin, onSockets } from '../../ticket/last-login.ts'
import { CachedRevocations, type CheckedTicket, readTicket } from '../../ticket/ticket.ts'
import { readPassword, readPasswordChange } from './password.ts'

const groupsText = (groups: readonly string[]): string => groups.join(', ') || 'none'

export const login: CommandRun = async invocation => {
  const { args, host, out, signal } = invocation
  const paths = writablePaths(invocation)
  const last = lastLogin(paths)
  const authority = args.optional('ADDRESS') ?? last?.authority
  if (authority === undefined)
    throw new UsageError("the first login needs the CA's address", 'putnext login ADDRESS --root FINGERPRINT')
  const url = authorityUrl(authority)
  const name = args.string('user') ?? last?.user ?? host.env['USER']
  if (name === undefined) throw new UsageError('--user is missing')

  const { roots, holder, revocations } = await onSockets(async sockets => {
    const roots = await rootsOf(invocation, paths, sockets, url)
    const credentials = new HeldCredentials({ roots, wallMs: Date.now })
    const revocations = CachedRevocations.load(paths, credentials)
    const server = loginServer(sockets, url, credentials, signal)
    // A server at another address might hide its own revocation.
    if (authority !== last?.authority) await revocations.fetch(signal)
    // This verifies the server, so that no password is typed in vain.
    revocations.applyCurrent(await server.revocations())
    const lifetimeMs = args.number('lifetime')
    const prompt = `Password of ${name} at ${authority}: `
    const passwords = args.flag('new-password')
      ? await readPasswordChange(invocation, prompt, name)
      : { password: await readPassword(invocation, prompt) }
    return { roots, revocations, holder: await logIn(server, roots, { name, ...passwords, lifetimeMs }) }
  })
  const { key, chain } = certifiedKeyOf(holder)
  replaceFile(paths.root, certificatesPem(roots), 0o644)
  revocations.save()
  replaceFile(paths.ticket, key + chain, 0o600)
  replaceFile(paths.login, `${JSON.stringify({ version: 1, authority, user: name })}\n`, 0o600)
  const { groups, serial, untilMs } = identityOf(holder.chain[0]!)
  if (args.flag('new-password')) out.note('the password is changed, and your other tickets end')
  out.report(
    { name, groups, serial, untilMs, ticket: paths.ticket, root: paths.root },
    `logged in as ${name} until ${timeText(untilMs)}; groups: ${groupsText(groups)}`,
  )
}

function writablePaths({ host }: Invocation): TicketPaths {
  const paths = ticketPaths(host.env)
  if (paths === null)
    throw new UsageError('there is no folder for the ticket', 'set PUTNEXT_TICKET_DIR to one')
  try {
    mkdirSync(dirname(paths.ticket), { recursive: true, mode: 0o700 })
  } catch (error) {
    throw writeError(dirname(paths.ticket), error)
  }
  return paths
}

async function rootsOf(
  { args, signal }: Invocation,
  paths: TicketPaths,
  sockets: SocketHost,
  url: URL,
): Promise<Certificate[]> {
  const root = args.string('root') ?? (existsSync(paths.root) ? paths.root : undefined)
  if (root === undefined)
    throw new UsageError(
      '--root is missing: without it, any server could pose as the CA and read the password',
      'ask an administrator for the fingerprint that "putnext ca list" prints, or for the file root.crt',
    )
  return isRootFile(root) ? readCertificates(root) : [await fetchRoot(sockets, url, root, signal)]
}

export const whoami: CommandRun = async invocation => {
  const { host, out, signal } = invocation
  const paths = existingTicketPaths(host.env)
  if (paths === null)
    throw new StackError('ERR_NOT_FOUND', 'you are not logged in', {
      hint: '"putnext login ADDRESS --root FINGERPRINT" gets a ticket',
    })
  const ticket = readTicket(paths)
  const { identity, credentials } = ticket
  const revocations = CachedRevocations.load(paths, credentials)
  const unchecked = await revocations.fetch(signal)
  revocations.save()
  const lapse = credentials.lapseOf(identity)
  if (lapse !== null)
    throw new StackError('ERR_ACCESS', lapse.message, {
      hint: 'a new password, leaving a group and an administrator each end a ticket; log in again: "putnext login"',
    })
  const { name, groups, serial, untilMs } = identity
  out.report(
    {
      name,
      groups,
      serial,
      untilMs,
      ticket: paths.ticket,
      root: paths.root,
      revocationChecked: unchecked === null,
    },
    explainTicket(ticket, paths),
  )
  if (unchecked !== null) out.warn(`the ticket may have been revoked: ${unchecked}`)
}

function explainTicket({ identity, chain }: CheckedTicket, paths: TicketPaths): string {
  const { name, groups, serial, untilMs } = identity
  const minutes = Math.floor((untilMs - Date.now()) / 60_000)
  const [root, ticket] = [quoteIfNeeded(paths.root), quoteIfNeeded(paths.ticket)]
  return [
    name,
    `  groups     ${groupsText(groups)}`,
    `  until      ${timeText(untilMs)} (${Math.floor(minutes / 60)} h ${minutes % 60} min left)`,
    `  signed by  ${chain[0]!.issuer.commonName ?? chain[0]!.issuer.text}, serial ${serial}`,
    `  kept in    ${paths.ticket}`,
    '',
    'The ticket is a certificate: the CA states that the holder of a key has this name and these groups.',
    'Services see the ticket, but never the key, so a copy of what they see is useless. The file has both: keep it secret.',
    'Commands of putnext use it when they call an address. For other programs:',
    '',
    `  curl --cacert ${root} --cert ${ticket} https://ADDRESS:PORT/`,
    `  etcdctl --cacert ${root} --cert ${ticket} --key ${ticket} --endpoints https://ADDRESS:2379 get KEY`,
  ].join('\n')
}

export const logout: CommandRun = async invocation => {
  const { host, out, signal } = invocation
  const paths = existingTicketPaths(host.env)
  if (paths === null) return out.report({ revoked: false }, 'you were not logged in')
  let wasRevoked = false
  const failure = await callAuthority(paths, signal, async (sockets, url, signal) => {
    const { credentials } = readTicket(paths)
    CachedRevocations.load(paths, credentials)
    const trust = enableTrust(sockets.runtime, credentials)
    await new RemoteAuthority(sockets, url, trust, signal).postJson('/logout', {}).catch(error => {
      wasRevoked = hasCause(error, cause => cause instanceof RefusedAsRevoked)
      if (!wasRevoked) throw error
    })
  })
  try {
    rmSync(paths.ticket)
  } catch (error) {
    throw writeError(paths.ticket, error)
  }
  const suffix = wasRevoked ? '; it was revoked already' : failure === null ? ' and revoked' : ''
  out.report({ revoked: failure === null }, `logged out: the ticket is deleted${suffix}`)
  if (failure !== null) out.note(`it was not revoked now: ${failure}`)
}
