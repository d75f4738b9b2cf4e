/** Certificate revocation lists (RFC 5280 §5): an authority's signed list of certificates that it withdraws early. */

import * as x509 from '@peculiar/asn1-x509'
import { StackError } from '../../../stack/base/errors.ts'
import { pemBlocks } from '../../../stack/base/text/pem.ts'
import type { Certificate } from './certificate.ts'
import {
  DerFault,
  decode,
  decodeUntrusted,
  encode,
  extension,
  extensionIn,
  formatSerial,
  integerExtension,
  serialInteger,
} from './der.ts'
import { BACKDATE_MS, DAY_MS, issuerKeyExtensions, type KeyHolder } from './issue.ts'
import {
  type DistinguishedName,
  isSameName,
  makeAlternativeNames,
  readAlternativeNames,
  readName,
} from './names.ts'
import { createSigner, isSignedBy, type SignedBytes, signedBytes } from './signature.ts'

/** Room for about 20,000 entries. */
export const REVOCATION_LIST_BYTES_MAX = 1024 * 1024

/** The issuer's alternative name in a list with {@link RevocationList.namesNodes}. */
const NAMES_NODES = 'putnext:names-nodes'

export interface Revocation {
  readonly serial: string
  /** Time of the revocation, in ms since 1970. */
  readonly atMs: number
  /** Reason code of RFC 5280 §5.3.1, as 1 for a stolen key. */
  readonly reason?: number | undefined
  /**
   * The holder's URI, as `putnext:node:n2`, if all its earlier certificates are revoked too: a connection may outlive the
   * certificate with which it began. It is an alternative name in the entry, which other programs ignore.
   */
  readonly holder?: string | undefined
}

/** @sealed */
export interface RevocationList {
  readonly issuer: DistinguishedName
  /** The certificates that it covers (RFC 5280 §5.2.5), in hexadecimal; '' for all of its issuer. */
  readonly scope: string
  /** Grows with each list of an issuer; 0 if the list has none. */
  readonly number: bigint
  /** Time of issue, and time by which the next list is due, in ms since 1970. */
  readonly fromMs: number
  readonly nextMs: number | null
  /** By serial number, spelled as {@link Certificate.serial}. */
  readonly revoked: ReadonlyMap<string, Revocation>
  /** The latest revocation of each {@link Revocation.holder}. */
  readonly holders: ReadonlyMap<string, Revocation>
  /** Whether the entry of each revoked node has a {@link Revocation.holder}. */
  readonly namesNodes: boolean
  /** Time of the latest revocation, in ms since 1970; 0 if there is none. */
  readonly latestMs: number
  readonly signed: SignedBytes
  /** @internal */
  readonly der: Uint8Array
}

export interface RevocationListOptions {
  readonly nowMs: number
  /** Must grow from list to list; `nowMs` by default. */
  readonly number?: number | bigint
  /** Time until the next list is due; a day by default. */
  readonly lifetimeMs?: number
  /** See {@link RevocationList.namesNodes}. */
  readonly namesNodes?: boolean
}

/** @returns DER; its PEM label is `X509 CRL` */
export function makeRevocationList(
  { key, chain: [signer] }: KeyHolder,
  revoked: readonly Revocation[],
  { nowMs, number = Math.floor(nowMs), lifetimeMs = DAY_MS, namesNodes = false }: RevocationListOptions,
): Uint8Array {
  const entries = revoked.map(({ serial, atMs, reason, holder }) => {
    const crlEntryExtensions = [
      ...(reason ? [extension(x509.id_ce_cRLReasons, new x509.CRLReason(reason))] : []),
      ...(holder ? [extension(x509.id_ce_subjectAltName, makeAlternativeNames([], [holder]))] : []),
    ]
    return new x509.RevokedCertificate({
      userCertificate: serialInteger(serial),
      revocationDate: new x509.Time(new Date(atMs)),
      ...(crlEntryExtensions.length === 0 ? {} : { crlEntryExtensions }),
    })
  })
  const { algorithm, sign } = createSigner(key)
  const tbsCertList = new x509.TBSCertList({
    version: x509.Version.v2,
    signature: algorithm,
    issuer: signer!.subject.encoded,
    thisUpdate: new x509.Time(new Date(nowMs - BACKDATE_MS)),
    nextUpdate: new x509.Time(new Date(nowMs + lifetimeMs)),
    ...(entries.length === 0 ? {} : { revokedCertificates: entries }),
    crlExtensions: [
      ...issuerKeyExtensions(signer),
      integerExtension(x509.id_ce_cRLNumber, BigInt(number)),
      ...(namesNodes ? [extension(x509.id_ce_issuerAltName, makeAlternativeNames([], [NAMES_NODES]))] : []),
    ],
  })
  return encode(
    new x509.CertificateList({ tbsCertList, signatureAlgorithm: algorithm, signature: sign(tbsCertList) }),
  )
}

/** RFC 5280 §5.2: a delta list, or one for some reasons or for other issuers, must not be taken for a complete one. */
function scopeOf(all: readonly x509.Extension[]): string {
  const critical = all.find(one => one.critical && one.extnID !== x509.id_ce_issuingDistributionPoint)
  if (critical !== undefined) throw new DerFault(`it has the critical extension ${critical.extnID}`)
  const point = extensionIn(all, x509.id_ce_issuingDistributionPoint, x509.IssuingDistributionPoint)
  if (point?.onlySomeReasons || point?.indirectCRL || point?.onlyContainsAttributeCerts)
    throw new DerFault('it is indirect, or only for some reasons or for attribute certificates')
  return point === null ? '' : encode(point).toString('hex')
}

export const holdersOf = (entries: readonly Revocation[]): Map<string, Revocation> =>
  new Map(
    entries
      .toSorted((a, b) => a.atMs - b.atMs)
      .flatMap(entry => (entry.holder === undefined ? [] : [[entry.holder, entry] as const])),
  )

/** Reads a list without verifying it. @throws StackError `ERR_BAD_ARGUMENT` */
export function parseRevocationList(der: Uint8Array, source = 'the data'): RevocationList {
  return decodeUntrusted(der, source, 'a usable revocation list', REVOCATION_LIST_BYTES_MAX, () => {
    const whole = decode(der, x509.CertificateList)
    const { issuer, thisUpdate, nextUpdate, revokedCertificates = [], crlExtensions = [] } = whole.tbsCertList
    const scope = scopeOf(crlExtensions)
    const entries = revokedCertificates.map(
      ({ userCertificate, revocationDate, crlEntryExtensions = [] }) => ({
        serial: formatSerial(userCertificate),
        atMs: revocationDate.getTime().getTime() || 0,
        reason: extensionIn(crlEntryExtensions, x509.id_ce_cRLReasons, x509.CRLReason)?.reason,
        holder: readAlternativeNames(
          extensionIn(crlEntryExtensions, x509.id_ce_subjectAltName, x509.SubjectAlternativeName),
        ).uris[0],
      }),
    )
    return {
      issuer: readName(issuer),
      scope,
      number: BigInt(extensionIn(crlExtensions, x509.id_ce_cRLNumber, x509.CRLNumber)?.value ?? 0),
      fromMs: thisUpdate.getTime().getTime() || 0,
      nextMs: nextUpdate?.getTime().getTime() || null,
      revoked: new Map(entries.map(entry => [entry.serial, entry])),
      holders: holdersOf(entries),
      namesNodes: readAlternativeNames(
        extensionIn(crlExtensions, x509.id_ce_issuerAltName, x509.SubjectAlternativeName),
      ).uris.includes(NAMES_NODES),
      latestMs: entries.reduce((latest, { atMs }) => Math.max(latest, atMs), 0),
      signed: signedBytes(whole.tbsCertListRaw!, whole.signatureAlgorithm, whole.signature),
      der: Uint8Array.from(der),
    }
  })
}

/** Reads all lists of a PEM text, or the one of DER bytes. @throws StackError `ERR_BAD_ARGUMENT` */
export function parseRevocationLists(data: string | Uint8Array, source = 'the text'): RevocationList[] {
  if (typeof data !== 'string') return [parseRevocationList(data, source)]
  const blocks = pemBlocks(data, source).filter(({ label }) => label === 'X509 CRL')
  const lists = (blocks.length > 0 ? blocks : [{ der: Buffer.from(data) }]).map(({ der }) =>
    parseRevocationList(der, source),
  )
  // Only one list of an issuer is in force, so one part would cancel the revocations of another.
  if (lists.every(a => lists.every(b => a.scope === b.scope || !isSameName(a.issuer, b.issuer)))) return lists
  throw new StackError('ERR_BAD_ARGUMENT', `${source} has several partial lists of one CA`, {
    hint: "give that CA's complete list",
  })
}

/** True if a serial number has 64 random bits or so. Some authorities count from 1, so theirs collide. */
export const hasUniqueSerial = ({ serial }: Certificate): boolean => serial.length >= 16

/**
 * Finds a holder's certificate in the list of any trusted authority. A Putnext authority also lists the certificates of
 * the authorities that it replaced, whose keys are gone: an entry stays until its certificate expires (RFC 5280 §3.3).
 */
export function revocationOfHolder(list: RevocationList, leaf: Certificate): Revocation | undefined {
  let first = list.namesNodes && hasUniqueSerial(leaf) ? list.revoked.get(leaf.serial) : undefined
  for (const uri of leaf.uris) {
    const named = list.holders.get(uri)
    if (named !== undefined && leaf.fromMs + BACKDATE_MS < named.atMs) first ??= named
  }
  return first
}

export const isListOf = (list: RevocationList, authority: Certificate): boolean =>
  isSameName(list.issuer, authority.subject) &&
  authority.isAuthority &&
  authority.keyUsages?.includes('crlSign') !== false &&
  isSignedBy(list.signed, authority.publicKey)
