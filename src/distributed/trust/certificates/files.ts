/** Reads keys and certificates as users save them: PEM in any text encoding, or DER. */
import type { KeyObject } from 'node:crypto'
import { statSync } from 'node:fs'
import { StackError } from '../../../stack/base/errors.ts'
import { decodeText } from '../../../stack/base/text/decode.ts'
import { isPem } from '../../../stack/base/text/pem.ts'
import { readFileBytes } from '../../../stack/host/file/text-file.ts'
import { type Certificate, parseCertificates, quoteHolder } from './certificate.ts'
import { hasIssued } from './chain.ts'
import { HeldCredentials } from './held-credentials.ts'
import { certifiedKeyOf, type KeyHolder } from './issue.ts'
import { isSamePair, parseKey } from './keys.ts'
import { isSameName } from './names.ts'
import { parseRevocationLists, type RevocationList } from './revocation-list.ts'

const FILE_BYTES_MAX = 2 * 1024 * 1024

/** Each field is the path of a file, or PEM text. */
export interface CredentialFiles {
  readonly root: string
  readonly certificate?: string | undefined
  /** The certificate's file by default. */
  readonly key?: string | undefined
  readonly revoked?: string | undefined
}

const sourceName = (source: string): string => (isPem(source) ? 'the PEM text' : source)

/**
 * @param source - a path, or PEM text
 * @returns text for PEM, bytes for anything else
 */
export function readPemOrDer(source: string): string | Uint8Array {
  if (isPem(source)) return source
  const bytes = readFileBytes(source, { maxBytes: FILE_BYTES_MAX })
  if (bytes.length === 0)
    throw new StackError('ERR_BAD_ARGUMENT', `${source} is empty`, { hint: 'copy the file again' })
  // DER begins with a SEQUENCE, and a name inside it could contain any text.
  if (bytes[0] === 0x30 && bytes[1]! > 0x80) return bytes
  return isPem(bytes.toString('latin1').replaceAll('\0', '')) ? decodeText(bytes, source) : bytes
}

export const readCertificates = (source: string): Certificate[] =>
  parseCertificates(readPemOrDer(source), sourceName(source))

/** @throws StackError `ERR_ACCESS` if every user of the machine may read the file */
export function readKey(source: string): KeyObject {
  const key = parseKey(readPemOrDer(source), sourceName(source))
  // A group may read it, as Debian's ssl-cert does.
  if (!isPem(source) && process.platform !== 'win32' && (statSync(source).mode & 0o006) !== 0)
    throw new StackError('ERR_ACCESS', `the private key ${source} is open to every user of this machine`, {
      hint: `chmod 600 ${source}`,
    })
  return key
}

/**
 * Reads a key and its chain, and checks that they fit each other.
 * @throws StackError
 */
export function readKeyHolder(certificate: string, keySource = certificate): KeyHolder {
  const chain = readCertificates(certificate)
  const key = readKey(keySource)
  const file = sourceName(certificate)
  const own = chain.findIndex(({ publicKey }) => isSamePair(publicKey, key))
  if (own < 0)
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `the key in ${sourceName(keySource)} does not belong to the certificate of ${quoteHolder(chain[0]!)} in ${file}`,
      { hint: 'give the key that the certificate was issued for; after a renewal, replace both files' },
    )
  const isAbove = (one: Certificate, at: number) =>
    at > 1 && hasIssued(one, chain[0]!) && !hasIssued(chain[1]!, chain[0]!)
  if (own > 0 || chain.some(isAbove))
    throw new StackError('ERR_BAD_ARGUMENT', `the certificates in ${file} are in the wrong order`, {
      hint: `put that of ${quoteHolder(chain[own]!)} first, and after each one that of its issuer`,
    })
  return { key, chain }
}

/** Applies the revocation lists of a file, which may also hold the certificates of their authorities. */
export function applyRevocationFile(
  credentials: HeldCredentials,
  source: string,
  name = sourceName(source),
): void {
  const data = readPemOrDer(source)
  const hasAuthorities = typeof data === 'string' && data.includes('BEGIN CERTIFICATE')
  const authorities = hasAuthorities ? parseCertificates(data, name) : []
  const lists = parseRevocationLists(data, name)
  // A node saves lists with lower numbers behind the newest one of their issuer.
  const isAddition = (list: RevocationList): boolean =>
    list.namesNodes && lists.find(({ issuer }) => isSameName(issuer, list.issuer)) !== list
  const older = lists.filter(list => !credentials.replaceRevocations(list, authorities))
  if (!older.every(isAddition))
    throw new StackError('ERR_BAD_ARGUMENT', `${name} is older than the revocation list in force`, {
      hint: 'get the current list from the CA',
    })
}

/**
 * Reads credentials once. The own certificate need not be valid: peers judge it.
 * @param wallMs - time of day, in ms since 1970
 * @throws StackError
 */
export function readCredentials(
  { root, certificate, key, revoked }: CredentialFiles,
  wallMs: () => number,
): HeldCredentials {
  const roots = readCertificates(root)
  const own = certificate === undefined ? null : certifiedKeyOf(readKeyHolder(certificate, key))
  const credentials = new HeldCredentials({ roots, own, wallMs })
  if (revoked !== undefined) applyRevocationFile(credentials, revoked)
  return credentials
}
