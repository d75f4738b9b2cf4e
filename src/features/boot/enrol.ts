/** The first boot of a node: it finds its centre, joins the authority, and writes its own file. */

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { identityOf, parseCertificates } from '../../distributed/trust/certificates/certificate.ts'
import { checkNodeConfig } from '../../node/config/config.ts'
import type { Features } from '../../node/features.ts'
import { callName } from '../../stack/base/call-name.ts'
import { type ErrorCode, StackError } from '../../stack/base/errors.ts'
import { replaceFile, replaceFiles } from '../../stack/host/file/replace-file.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { joinAuthority } from '../trust/service/authority/client/join.ts'
import { askBootService, bootServiceUrl } from './boot-answer.ts'
import { NODE_FILE, TRUST_FILES } from './boot-files.ts'
import { BOOT_HOST_NAME, type BootAnswer } from './service/contract.ts'

/** Without a boot service, the centre is at this name in the search domains. */
const CENTRE_HOST_NAME = 'putnext-centre'

/** The errors after which another attempt may succeed. */
const PASSING: readonly ErrorCode[] = [
  'ERR_BUSY',
  'ERR_CONN_REFUSED',
  'ERR_CONN_RESET',
  'ERR_HOST_UNREACHABLE',
  'ERR_NETWORK_UNREACHABLE',
  'ERR_NOT_FOUND',
  'ERR_TIMED_OUT',
]

export const mayPass = (error: unknown): error is StackError =>
  error instanceof StackError && PASSING.includes(error.code)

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

export interface EnrolmentSite {
  readonly host: SocketHost
  /** The boot service that the DHCP server names; '' for none. */
  readonly offered: string
  readonly signal: AbortSignal
  readonly note: (text: string) => void
}

export const nameOfMac = (mac: string): string => `m-${mac.replaceAll(':', '')}`

const addressesOf = async ({ host }: EnrolmentSite, name: string): Promise<readonly string[]> =>
  (await host.findName?.(name, 4)) ?? []

/** @returns null if the user named the centre, or the network has no boot service */
async function findAnswer(
  given: Enrolment,
  site: EnrolmentSite,
  needsCode: boolean,
): Promise<BootAnswer | null> {
  if (given.boot === undefined && given.centre.length > 0) return null
  const named = given.boot ?? site.offered
  const endpoints = named ? [named] : await addressesOf(site, BOOT_HOST_NAME)
  if (endpoints.length === 0) return null
  const attempt = async (endpoint: string) => {
    const url = bootServiceUrl(endpoint)
    const asked = askBootService(site.host, url, { mac: given.mac, needsCode }, site.signal)
    return { url, answer: await asked.catch(at(`the boot service at ${url.host}`)) }
  }
  // One address after the other, since each answer may use up a code.
  const { url, answer } = await callName(endpoints, { attempt }, site.signal)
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
const at =
  (server: string) =>
  (error: unknown): never => {
    if (!mayPass(error) || error.code === 'ERR_BUSY') throw error
    throw new StackError(error.code, `${server} does not answer: ${error.message}`, { cause: error })
  }

async function findCentre(
  given: Enrolment,
  site: EnrolmentSite,
  answer: BootAnswer | null,
): Promise<readonly string[]> {
  const named = given.centre.length > 0 ? given.centre : (answer?.centre ?? [])
  const found = named.length > 0 ? named : await addressesOf(site, CENTRE_HOST_NAME)
  if (found.length > 0) return found
  const missing =
    answer === null
      ? `neither DHCP nor DNS names a boot service (${BOOT_HOST_NAME})`
      : 'the boot service names no centre'
  throw new StackError('ERR_NOT_FOUND', `${missing}, and DNS has no centre (${CENTRE_HOST_NAME})`, {
    hint: 'start a node with services.boot and services.centre on this network, or give --boot ADDRESS or --centre ADDRESS',
  })
}

/**
 * Makes one attempt. A certificate from an earlier attempt is kept, since its code is used up.
 * @throws StackError; {@link mayPass} says whether to try again
 */
export async function enrol(features: Features, given: Enrolment, site: EnrolmentSite): Promise<void> {
  const path = (name: string): string => join(given.directory, name)
  const hasJoined = existsSync(path(TRUST_FILES.certificate))
  const answer = await findAnswer(given, site, !hasJoined && given.code === undefined)
  const address = await findCentre(given, site, answer)
  const trusted = given.trusted.length > 0 ? given.trusted : (answer?.trusted ?? [])
  const file = {
    version: 1,
    name: given.name ?? answer?.name ?? nameOfMac(given.mac),
    links: given.links,
    centre: {
      address,
      labels: { ...answer?.labels, ...given.labels },
      ...(trusted.length > 0 ? { trusted } : {}),
    },
  }
  // A code works once, so a mistake must show before it is sent.
  checkNodeConfig(features, file)
  const root = given.root ?? answer?.root ?? null
  if (root !== null || hasJoined) {
    const authority =
      given.authority ?? answer?.authority ?? address[0]!.replace(/^([^:]+|\[.*\]):[0-9]+$/, '$1')
    if (!hasJoined) {
      const code = given.code ?? answer?.code
      if (code === undefined)
        throw new StackError('ERR_ACCESS', 'the node needs a code to join, and no boot service gave one', {
          hint: 'make one with "putnext ca code NAME", and give it with --code',
        })
      const joined = await joinAuthority(site.host, { authority, root: root!, code }, site.signal).catch(
        at(`the CA at ${authority}`),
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
