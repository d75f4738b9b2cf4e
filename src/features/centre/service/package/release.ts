/** Signs and verifies packages. A package is an archive with a signature in the format of minisign. */

import { CLAIMS_FORMAT, formatClaims } from '../../../../distributed/trust/signatures/claims.ts'
import {
  formatKeyId,
  makeSignature,
  parseSignature,
  type SigningKey,
  verifiesComment,
  verifiesContent,
} from '../../../../distributed/trust/signatures/minisign.ts'
import { sha256 } from '../../../../distributed/trust/signatures/signed-files.ts'
import type { SignedClaims } from '../../../../node/base/code-source.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Release } from '../protocol/messages.ts'
import { makeArchive, type PackageContents, readArchive } from './archive.ts'

const SIGNATURE_LENGTH_MAX = 16 * 1024
const SIGN_HINT = 'sign it with "putnext upgrade pack" or "minisign -S"'

export interface SignedPackage {
  readonly release: Release
  readonly archive: Uint8Array
}

function refuse(message: string, hint: string): never {
  throw new StackError('ERR_ACCESS', message, { hint })
}

/**
 * @param keys - null checks only the form of the signature
 * @throws StackError `ERR_ACCESS`
 */
function verifySignature(archive: Uint8Array, text: string, keys: readonly SigningKey[] | null): void {
  if (text === '') refuse('the package is not signed', SIGN_HINT)
  if (text.length > SIGNATURE_LENGTH_MAX) refuse("the package's signature is larger than 16 KiB", SIGN_HINT)
  const signature = parseSignature(Buffer.from(text), "the package's signature")
  if (keys === null) return
  const named = keys.filter(({ id }) => id.equals(signature.keyId))
  if (named.length === 0)
    refuse(
      `the package is signed by the key ${formatKeyId(signature.keyId)}, which is not trusted`,
      "sign it with a trusted key, or add its key to centre.trusted in the node's own file",
    )
  if (!named.some(key => verifiesComment(signature, key) && verifiesContent(signature, archive, key)))
    refuse('the package does not fit its signature', `get the original, or ${SIGN_HINT}`)
}

const releaseOf = (
  { kind, name, version }: PackageContents,
  archive: Uint8Array,
  signature: string,
): Release => ({ kind, name, version, digest: sha256(archive), bytes: archive.length, signature })

/**
 * Describes an archive. The signature is verified before the archive is unpacked.
 * @param keys - null for a reader that has no keys: it checks only the form of the signature
 * @throws StackError `ERR_ACCESS` for the signature, `ERR_BAD_CONFIG` for the archive
 */
export async function readRelease(
  archive: Uint8Array,
  signature: string,
  keys: readonly SigningKey[] | null,
): Promise<Release> {
  verifySignature(archive, signature, keys)
  return releaseOf(await readArchive(archive), archive, signature)
}

/**
 * Unpacks an archive that must be the given release. A centre cannot pass one signed package off as another.
 * @throws StackError as {@link readRelease}
 */
export async function openRelease(
  { release, archive }: SignedPackage,
  keys: readonly SigningKey[],
): Promise<PackageContents> {
  verifySignature(archive, release.signature, keys)
  const contents = await readArchive(archive)
  const found = releaseOf(contents, archive, release.signature)
  for (const key of ['kind', 'name', 'version', 'digest'] as const)
    if (found[key] !== release[key])
      refuse(`the package has the ${key} ${found[key]}, not ${release[key]}`, 'start its upgrade again')
  return contents
}

/** @param claims - further fields of the trusted comment, which only users read @throws StackError `ERR_BAD_CONFIG` */
export async function signArchive(
  archive: Uint8Array,
  key: SigningKey,
  claims: SignedClaims = {},
): Promise<SignedPackage> {
  const contents = await readArchive(archive)
  const { name, version } = contents
  const comment = formatClaims({ ...claims, putnext: CLAIMS_FORMAT, name, version })
  return { release: releaseOf(contents, archive, makeSignature(archive, key, comment, true)), archive }
}

export interface PackageSource extends Pick<Release, 'kind' | 'name' | 'version'> {
  /** Contents by path. The first file is the entry. */
  readonly files: Readonly<Record<string, string | Uint8Array>>
}

/** The package.json of a package that has none. */
export function manifestFor({ kind, name, version }: Omit<PackageSource, 'files'>, entry: string): string {
  const keywords = [`putnext-${kind}`]
  return `${JSON.stringify({ name, version, keywords, type: 'module', exports: `./${entry}` }, null, 2)}\n`
}

/** Makes and signs a package in memory. @throws StackError `ERR_BAD_CONFIG` */
export async function makePackage(source: PackageSource, key: SigningKey): Promise<SignedPackage> {
  const all = { 'package.json': manifestFor(source, Object.keys(source.files)[0] ?? ''), ...source.files }
  const files = new Map(Object.entries(all).map(([path, content]) => [path, Buffer.from(content)]))
  return signArchive(await makeArchive(files), key)
}
