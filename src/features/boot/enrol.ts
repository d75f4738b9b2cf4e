/** The first boot of a node: it finds its centre, joins the authority, and writes its own file. */

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { identityOf, parseCertificates } from '../../distributed/trust/certificates/certificate.ts'
import { checkNodeConfig } from '../../node/config/config.ts'
import type { Features } from '../../node/features.ts'
import { type ErrorCode, StackError } from '../../stack/base/errors.ts'
import { raceAddresses } from '../../stack/base/happy-eyeballs.ts'
import { replaceFile, replaceFiles } from '../../stack/host/file/write-file.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { joinAuthority } from '../trust/service/authority/client/join.ts'
import { NODE_FILE, TRUST_FILES } from './boot-files.ts'
import { bootServiceUrl, queryBootService } from './boot-reply.ts'
import { BOOT_HOST_NAME, type BootReply } from './service/contract.ts'

/** Without a boot service, the centre is at this name in the search domains. */
const CENTRE_HOST_NAME = 'putnext-centre'

/** The errors after which another attempt may succeed. */
const TRANSIENT_CODES: readonly ErrorCode[] = [
  'ERR_BUSY',
  'ERR_CONN_REFUSED',
  'ERR_CONN_RESET',
  'ERR_HOST_UNREACHABLE',
  'ERR_NETWORK_UNREACHABLE',
  'ERR_NOT_FOUND',
  'ERR_TIMED_OUT',
]

export const isTransient = (error: unknown): error is StackError =>
  error instanceof StackError && TRANSIENT_CODES.includes(error.code)

/** The choices of the machine's user. They override the answer of the boot service. */
export interface Enrolment {
  readonly directory: string
  /** The hardware address by which the boot service knows the machine. */
  readonly mac: string
  /** For the node file. */
  readonly links: readonly object[]
  readonly boot: string | undefined
  readonly centre: readonly string[]
  readonly authority: string | undefined
  /** Fingerprint, as hexadecimal digits. */
  readonly root: string | undefined
  readonly code: string | undefined
  readonly name: string | undefined
  readonly labels: Readonly<Record<string, string>>
  readonly trusted: readonly string[]
}

export interface EnrolmentContext {
  readonly host: SocketHost
  /** The boot service that the DHCP server names; '' for none. */
  readonly offered: string
  readonly signal: AbortSignal
  readonly note: (text: string) => void
}

export const nameOfMac = (mac: string): string => `m-${mac.replaceAll(':', '')}`

const resolveName = async ({ host }: EnrolmentContext, name: string): Promise<readonly string[]> =>
  (await host.findName?.(name, 4)) ?? []

/** @returns null if the user named the centre, or the network has no boot service */
async function fetchBootReply(
  given: Enrolment,
  site: EnrolmentContext,
  needsCode: boolean,
): Promise<BootReply | null> {
  if (given.boot === undefined && given.centre.length > 0) return null
  const named = given.boot ?? site.offered
  const endpoints = named ? [named] : await resolveName(site, BOOT_HOST_NAME)
  if (endpoints.length === 0) return null
  const attempt = async (endpoint: string) => {
    const url = bootServiceUrl(endpoint)
    const pending = queryBootService(site.host, url, { mac: given.mac, needsCode }, site.signal)
    return { url, answer: await pending.catch(rethrowWithServer(`the boot service at ${url.host}`)) }
  }
  // One address after the other, since each answer may use up a code.
  const { url, answer } = await raceAddresses(endpoints, { attempt }, site.signal)
  site.note(`the boot service at ${url.host} knows ${given.mac} as ${answer.name}`)
  if (given.root === undefined || given.root === answer.root) return answer
  throw new StackError(
    'ERR_ACCESS',
    `the boot service at ${url.host} does not belong to the root of --root`,
    {
      hint: 'compare the fingerprint with "putnext ca list"; --centre ADDRESS boots without this service',
    },
  )
}

/** Names the server in the error of a connection. */
const rethrowWithServer =
  (server: string) =>
  (error: unknown): never => {
    if (!isTransient(error) || error.code === 'ERR_BUSY') throw error
    throw new StackError(error.code, `${server} does not answer: ${error.message}`, { cause: error })
  }

async function findCentre(
  given: Enrolment,
  site: EnrolmentContext,
  reply: BootReply | null,
): Promise<readonly string[]> {
  const named = given.centre.length > 0 ? given.centre : (reply?.centre ?? [])
  const found = named.length > 0 ? named : await resolveName(site, CENTRE_HOST_NAME)
  if (found.length > 0) return found
  const missing =
    reply === null
      ? `neither DHCP nor DNS names a boot service (${BOOT_HOST_NAME})`
      : 'the boot service names no centre'
  throw new StackError('ERR_NOT_FOUND', `${missing}, and DNS has no centre (${CENTRE_HOST_NAME})`, {
    hint: 'start a node with services.boot and services.centre on this network, or give --boot ADDRESS or --centre ADDRESS',
  })
}

/**
 * Makes one attempt. A certificate from an earlier attempt is kept, since its code is used up.
 * @throws StackError; {@link isTransient} says whether to try again
 */
export async function enrol(features: Features, given: Enrolment, site: EnrolmentContext): Promise<void> {
  const path = (name: string): string => join(given.directory, name)
  const hasJoined = existsSync(path(TRUST_FILES.certificate))
  const reply = await fetchBootReply(given, site, !hasJoined && given.code === undefined)
  const address = await findCentre(given, site, reply)
  const trusted = given.trusted.length > 0 ? given.trusted : (reply?.trusted ?? [])
  const file = {
    version: 1,
    name: given.name ?? reply?.name ?? nameOfMac(given.mac),
    links: given.links,
    centre: {
      address,
      labels: { ...reply?.labels, ...given.labels },
      ...(trusted.length > 0 ? { trusted } : {}),
    },
  }
  // A code works once, so a mistake must show before it is sent.
  checkNodeConfig(features, file)
  const root = given.root ?? reply?.root ?? null
  if (root !== null || hasJoined) {
    const authority =
      given.authority ?? reply?.authority ?? address[0]!.replace(/^([^:]+|\[.*\]):[0-9]+$/, '$1')
    if (!hasJoined) {
      const code = given.code ?? reply?.code
      if (code === undefined)
        throw new StackError('ERR_ACCESS', 'the node needs a code to join, and no boot service gave one', {
          hint: 'make one with "putnext ca code NAME", and give it with --code',
        })
      const joined = await joinAuthority(site.host, { authority, root: root!, code }, site.signal).catch(
        rethrowWithServer(`the CA at ${authority}`),
      )
      replaceFiles([
        [path(TRUST_FILES.root), joined.root, 0o644],
        [path(TRUST_FILES.key), joined.key, 0o600],
        [path(TRUST_FILES.certificate), joined.chain, 0o644],
      ])
    }
    const { name } = identityOf(parseCertificates(readFileSync(path(TRUST_FILES.certificate), 'utf8'))[0]!)
    Object.assign(file, { name, trust: { ...TRUST_FILES, authority } })
    site.note(`joined as node ${name} at the CA ${authority}`)
  }
  replaceFile(path(NODE_FILE), stringify(file), 0o600)
}
