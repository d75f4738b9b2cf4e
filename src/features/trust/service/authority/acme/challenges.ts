/** Validates the challenges http-01 (RFC 8555 §8.3, RFC 8738) and dns-01 (§8.4). */

import { createHash } from 'node:crypto'
import { findTexts } from '../../../../../node/dns/queries.ts'
import { hostOfUrl, type WebCall, webCall } from '../../../../../node/services/http1/client.ts'
import { httpField } from '../../../../../node/services/http1/http-head.ts'
import { joinHostPort } from '../../../../../stack/base/address/hosts.ts'
import type { SocketHost } from '../../../../../stack/socket/host.ts'
import { canonicalSubject, matchesPolicy } from '../policy.ts'
import type { PendingChallenge } from './ordering.ts'
import { AcmeProblem } from './problem.ts'

const REDIRECTS_MAX = 5
const RESPONSE_BYTES_MAX = 16 * 1024

export interface ChallengeSetup extends Pick<WebCall, 'signal'> {
  readonly host: SocketHost
  /** Accepts any server: a host that is redirected to HTTPS may have no valid certificate yet. */
  readonly trust: NonNullable<WebCall['trust']>
  readonly names: readonly string[]
  readonly httpPort: number
  readonly nameServers: readonly string[]
}

/** @returns null if the challenge is met */
export function validateChallenge(
  setup: ChallengeSetup,
  challenge: PendingChallenge,
): Promise<AcmeProblem | null> {
  const result = challenge.type === 'http-01' ? fetchToken(setup, challenge) : lookUpToken(setup, challenge)
  return result.catch(
    ({ code, message }) =>
      new AcmeProblem(
        code === 'ERR_NOT_FOUND' ? 'dns' : 'connection',
        `cannot reach ${challenge.name}: ${message}`,
      ),
  )
}

/** Errors never quote the host's answer: a client could read pages that only the authority can reach. */
async function fetchToken(setup: ChallengeSetup, challenge: PendingChallenge): Promise<AcmeProblem | null> {
  const { name, token, keyAuthorization } = challenge
  const first = new URL(`http://${joinHostPort(name, setup.httpPort)}/.well-known/acme-challenge/${token}`)
  const incorrectResponse = (fault: string): AcmeProblem =>
    new AcmeProblem('incorrectResponse', `${first} ${fault}`)
  const { trust, signal } = setup
  for (let url = first, redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    const { status, fields, body } = await webCall(setup.host, url, {
      trust,
      signal,
      bodyBytesMax: RESPONSE_BYTES_MAX,
    })
    if (status === 200)
      return body.toString().trimEnd() === keyAuthorization
        ? null
        : incorrectResponse('does not have the key authorization')
    const location = httpField(fields, 'location')
    if (status < 300 || status > 399 || !URL.canParse(location, url.href))
      return incorrectResponse(`answers with the status ${status}`)
    url = new URL(location, url)
    const isWebPort =
      url.protocol === 'http:' ? url.port === first.port : url.protocol === 'https:' && url.port === ''
    if (!isWebPort || !matchesPolicy(setup.names, canonicalSubject(hostOfUrl(url)) ?? ''))
      return incorrectResponse('redirects to another port, or to a name that this CA does not certify')
  }
  return incorrectResponse(`redirects more than ${REDIRECTS_MAX} times`)
}

async function lookUpToken(setup: ChallengeSetup, challenge: PendingChallenge): Promise<AcmeProblem | null> {
  const name = `_acme-challenge.${challenge.name.replace(/^\*\./, '')}`
  const texts = await findTexts(setup.host, setup.nameServers, name)
  if (texts === null) return new AcmeProblem('dns', `the name servers do not answer for ${name}`)
  if (texts.length === 0) return new AcmeProblem('dns', `${name} has no TXT record`)
  const digest = createHash('sha256').update(challenge.keyAuthorization).digest('base64url')
  return texts.includes(digest)
    ? null
    : new AcmeProblem('incorrectResponse', `no TXT record of ${name} is ${digest}`)
}
