/** `putnext ca show`: explains certificates to a reader who has never seen one. */

import { existsSync } from 'node:fs'
import {
  type Certificate,
  identityOf,
  parseCertificates,
  quoteHolder,
} from '../../../../distributed/trust/certificates/certificate.ts'
import { hasIssued } from '../../../../distributed/trust/certificates/chain.ts'
import { readPemOrDer } from '../../../../distributed/trust/certificates/files.ts'
import { keyText } from '../../../../distributed/trust/certificates/keys.ts'
import { parseRequest } from '../../../../distributed/trust/certificates/request.ts'
import { parseRevocationLists } from '../../../../distributed/trust/certificates/revocation-list.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { counted, timeText } from '../../../../stack/base/text/quantities.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE } from '../../../../tools/cli/exit-codes.ts'
import { paragraph } from './paragraph.ts'
import { verdictOn } from './verdict.ts'

const INTRODUCTION =
  'A certificate is a signed statement that a public key belongs to a name. Its holder proves that name with the matching private key. ' +
  'Each certificate is signed with the key of the next one, up to a root, which you must get from a source that you trust.'
const FILE_NAME = /^[^:]*\/|\.(crt|pem|cer|der|key|csr|crl|p12|pfx)$/i
const SPANS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const

export const caShow: CommandRun = async invocation => {
  const target = invocation.args.required('FILE|HOST')
  if (existsSync(target) || FILE_NAME.test(target)) return showFile(invocation, target)
  const { recordHandshake } = await import('../tls/handshake.ts')
  const { chains, name, place: location, alert, failure } = await recordHandshake(invocation, target)
  if (chains.server.length > 0) return showChain(invocation, chains.server, name)
  throw new StackError(
    'ERR_PROTOCOL',
    `${location} sent no certificate that can be read: ${alert ?? failure ?? 'it is damaged'}`,
    {
      hint: `"putnext tls explain ${target}" shows each step`,
    },
  )
}

function showFile(invocation: Invocation, file: string): number {
  const data = readPemOrDer(file)
  let chain: Certificate[]
  try {
    chain = parseCertificates(data, file)
  } catch (error) {
    for (const show of [showRequest, showRevocations])
      try {
        invocation.out.report(...show(data, file))
        return EXIT_DONE
      } catch (other) {
        const label = show === showRequest ? 'CERTIFICATE REQUEST--' : 'X509 CRL--'
        if (typeof data === 'string' && data.includes(label)) throw other
      }
    throw error
  }
  return showChain(invocation, chain)
}

function showRequest(data: string | Uint8Array, file: string): [unknown, string] {
  const { commonName, dnsNames, addresses, publicKey } = parseRequest(data, file)
  const request = { commonName, names: [...dnsNames, ...addresses], key: keyText(publicKey) }
  const names = [...new Set([commonName ?? [], request.names].flat())].join(', ') || 'no name'
  const text = `This is a request for a certificate. The holder of a key (${request.key}) asks to be certified as: ${names}. "putnext ca issue --request" answers it.`
  return [{ request }, paragraph(text)]
}

function showRevocations(data: string | Uint8Array, file: string): [unknown, string] {
  const revocations = parseRevocationLists(data, file).map(({ issuer, fromMs, revoked }) => ({
    issuer: issuer.text,
    fromMs,
    revoked: [...revoked.values()],
  }))
  const lines = revocations.flatMap(({ issuer, fromMs, revoked }) => [
    paragraph(
      `This is a revocation list of ${timeText(fromMs)}, in the name of "${issuer}". It withdraws ${counted(revoked.length, 'certificate')}. Its signature was not checked.`,
    ),
    ...revoked.map(({ serial, atMs }) => `  serial ${serial}, since ${timeText(atMs)}`),
  ])
  return [{ revocations }, lines.join('\n')]
}

function showChain(invocation: Invocation, chain: readonly Certificate[], serverName?: string): number {
  const { certificates, text, ...verdict } = verdictOn(invocation, chain, serverName)
  const parts = certificates.map((one, at) => explainCertificate(one, at, certificates))
  invocation.out.report(
    { ...verdict, verdict: text, certificates: certificates.map(fieldsOf) },
    [paragraph(INTRODUCTION), ...parts, paragraph(text)].join('\n\n'),
  )
  return verdict.isTrusted || verdict.fault === 'no-root' ? EXIT_DONE : EXIT_CHECK_FAILED
}

function fieldsOf(one: Certificate): unknown {
  return {
    subject: one.subject.text,
    issuer: one.issuer.text,
    serial: one.serial,
    fingerprint: one.fingerprint,
    fromMs: one.fromMs,
    untilMs: one.untilMs,
    dnsNames: one.dnsNames,
    addresses: one.addresses,
    isAuthority: one.isAuthority,
    purposes: one.purposes,
    key: keyText(one.publicKey),
    identity: one.isAuthority ? null : identityOf(one),
  }
}

function spanText(ms: number): string {
  const [unit, size] = SPANS.find(([, each]) => ms >= 2 * each) ?? ['second', 1_000]
  return counted(Math.round(ms / size), unit)
}

function validityText({ fromMs, untilMs }: Certificate): string {
  const nowMs = Date.now()
  const left =
    nowMs > untilMs ? `EXPIRED ${spanText(nowMs - untilMs)} ago` : `${spanText(untilMs - nowMs)} left`
  return `${timeText(fromMs)} to ${timeText(untilMs)} (${nowMs < fromMs ? 'NOT YET VALID' : left})`
}

function useText({ isAuthority, pathLength, purposes, nameConstraints }: Certificate): string {
  const limit = nameConstraints === null ? '' : ', for certain names only'
  if (isAuthority) return `sign certificates${pathLength === 0 ? '' : ', also those of other CAs'}${limit}`
  const roles = ['server', 'client'].filter(role => purposes?.includes(role) !== false)
  return roles.length === 0 ? 'not be used for TLS' : `prove its identity as a ${roles.join(' and as a ')}`
}

function explainCertificate(one: Certificate, at: number, all: readonly Certificate[]): string {
  const { kind, groups } = identityOf(one)
  const isOwnSigner = hasIssued(one, one)
  const signer = all.findIndex(other => hasIssued(other, one))
  const issuer = `"${one.issuer.commonName ?? one.issuer.text}" (${signer < 0 ? 'not in this chain' : `number ${signer + 1}`})`
  const rows: [string, string][] = [
    ['full name', one.subject.text === `CN=${one.subject.commonName}` ? '' : one.subject.text],
    ['groups', one.isAuthority ? '' : groups.join(', ')],
    ['valid for', [...one.dnsNames, ...one.addresses].join(', ')],
    ['may', useText(one)],
    ['time', validityText(one)],
    ['public key', keyText(one.publicKey)],
    [
      'signed by',
      `${isOwnSigner ? 'itself, which proves nothing: compare the fingerprint' : issuer}; ${one.signed.scheme.name}`,
    ],
    ['serial', `${one.serial} (names it in revocation lists)`],
    ['fingerprint', `${one.fingerprint} (SHA-256)`],
  ]
  const role = one.isAuthority ? (isOwnSigner ? 'root' : 'authority') : kind
  const lines = rows
    .filter(([, text]) => text !== '')
    .map(([label, text]) => paragraph(text, `   ${label.padEnd(13)}`))
  return [`${at + 1}. The ${role} ${quoteHolder(one)}`, ...lines].join('\n')
}
