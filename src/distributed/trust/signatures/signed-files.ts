/**
 * Reads a signed file into memory and verifies it there. `FILE.minisig` signs `FILE`. If further files belong to it,
 * `FILE.sha256` lists them as sha256sum does, and the trusted comment has the hash of that list.
 */

import { createHash } from 'node:crypto'
import { constants } from 'node:fs'
import { open } from 'node:fs/promises'
import { basename } from 'node:path'
import type { FileLocator, SignedFiles } from '../../../node/base/code-source.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { CLAIMS_FORMAT, parseClaims } from './claims.ts'
import { readKeyWord } from './encoded-key.ts'
import {
  formatKeyId,
  parsePublicKey,
  parseSignature,
  type SigningKey,
  verifiesComment,
  verifiesContent,
} from './minisign.ts'

export const SIGNATURE_SUFFIX = '.minisig'
export const LIST_SUFFIX = '.sha256'
/** Ending of the signed checksums for `signify -C`. Nodes do not read them. */
export const CHECKSUMS_SUFFIX = '.sums.sig'
/** Endings of signatures, the preferred one first. The second is that of signify. */
export const SIGNATURE_SUFFIXES = [SIGNATURE_SUFFIX, '.sig']
/** Largest total size of a signed file and its further files, in bytes. */
export const SIGNED_BYTES_MAX = 256 * 1024 * 1024
export const SIGNED_FILES_MAX = 10_000
const SIGNATURE_BYTES_MAX = 16 * 1024
const RESIGN_HINT = 'get the original, or sign it again if you changed it yourself: putnext module sign FILE'

export const sha256 = (bytes: Uint8Array | string): string => createHash('sha256').update(bytes).digest('hex')

export const formatFileList = (files: Iterable<readonly [string, Uint8Array]>): string =>
  [...files].map(([path, bytes]) => `${sha256(bytes)}  ${path}\n`).join('')

/** @param given - a public key, or the path of its file from `directory` @throws StackError */
export const readPublicKey = (given: string, directory: string): SigningKey =>
  parsePublicKey(readKeyWord(given, directory), given)

function refuse(message: string, hint: string): never {
  throw new StackError('ERR_ACCESS', message, { hint })
}

/** @returns null if there is no such file @throws StackError `ERR_ACCESS` */
export async function readRegularFile(path: string | null, bytesMax: number): Promise<Buffer | null> {
  if (path === null) return null
  // Without O_NONBLOCK, opening a named pipe would wait for its writer.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK).catch(
    ({ code }: NodeJS.ErrnoException) =>
      code === 'ENOENT'
        ? null
        : refuse(`cannot read ${path} (${code})`, 'let the user of this process read it'),
  )
  if (file === null) return null
  try {
    const stat = await file.stat()
    if (!stat.isFile()) refuse(`${path} is not a regular file`, 'put the file itself there')
    if (stat.size > bytesMax)
      refuse(`${path} is too large`, 'a signature has at most 16 KiB, and covers at most 256 MiB')
    const bytes = Buffer.alloc(stat.size)
    return bytes.subarray(0, (await file.read(bytes, 0, bytes.length, 0)).bytesRead)
  } finally {
    await file.close()
  }
}

/**
 * @param displayPath - path of the signed file, for messages
 * @throws StackError `ERR_ACCESS`, with a message for each kind of fault; `ERR_NOT_FOUND`
 */
export async function readSignedFiles(
  displayPath: string,
  locate: FileLocator,
  keys: readonly SigningKey[],
): Promise<SignedFiles> {
  const file = basename(displayPath)
  const content = await readRegularFile(locate(file), SIGNED_BYTES_MAX)
  if (content === null) throw new StackError('ERR_NOT_FOUND', `there is no file ${displayPath}`)
  for (const suffix of SIGNATURE_SUFFIXES) {
    const signature = await readRegularFile(locate(file + suffix), SIGNATURE_BYTES_MAX)
    if (signature === null) continue
    const signed = verifyContent(displayPath, content, displayPath + suffix, signature, keys)
    const contents = new Map([[file, content]])
    const { files } = signed.claims
    if (files !== undefined) await addListed(displayPath, files, locate, contents)
    return { ...signed, file, contents, digest: sha256(`${sha256(content)} ${files ?? ''}`) }
  }
  return refuse(
    `${displayPath} is not signed: there is no ${file}${SIGNATURE_SUFFIX}`,
    'sign it with a trusted key: putnext module sign FILE',
  )
}

/** @throws StackError `ERR_ACCESS` */
export function verifyContent(
  displayPath: string,
  content: Uint8Array,
  signatureName: string,
  signatureFile: Buffer,
  keys: readonly SigningKey[],
): Pick<SignedFiles, 'keyId' | 'comment' | 'claims'> {
  const signature = parseSignature(signatureFile, signatureName)
  const keyId = formatKeyId(signature.keyId)
  const named = keys.filter(({ id }) => id.equals(signature.keyId))
  if (named.length === 0)
    refuse(
      `${displayPath} is signed by the key ${keyId}, which is not trusted`,
      `sign it with a trusted key (${keys.map(({ id }) => formatKeyId(id)).join(', ')}), or add its key to modules.trusted`,
    )
  const key =
    named.find(one => verifiesComment(signature, one)) ??
    refuse(`${signatureName} was changed after signing: its trusted comment does not fit`, RESIGN_HINT)
  const comment = signature.comment?.text.toString() ?? ''
  const claims = parseClaims(comment)
  if ((claims.putnext ?? CLAIMS_FORMAT) !== CLAIMS_FORMAT)
    refuse(
      `${signatureName} was made by a newer Putnext`,
      'use that version, or sign the file again with this one',
    )
  if (claims.file !== undefined && claims.file !== basename(displayPath))
    refuse(
      `${signatureName} is the signature of another file, ${claims.file}`,
      'a signed file keeps its name: put its own signature beside it, or sign it again',
    )
  if (verifiesContent(signature, content, key)) return { keyId, comment, claims }
  const growth = content.length - Number(claims.size ?? content.length)
  const difference = growth
    ? `it is ${Math.abs(growth)} B ${growth > 0 ? 'longer' : 'shorter'}`
    : 'its bytes do not fit the signature'
  return refuse(`${displayPath} was changed after signing: ${difference}`, RESIGN_HINT)
}

async function addListed(
  displayPath: string,
  listHash: string,
  locate: FileLocator,
  contents: Map<string, Buffer>,
): Promise<void> {
  const listName = displayPath + LIST_SUFFIX
  const list =
    (await readRegularFile(locate(basename(listName)), SIGNED_BYTES_MAX)) ??
    refuse(
      `${listName} is missing: it lists the files that belong to ${basename(displayPath)}`,
      'copy it together with the signature',
    )
  if (sha256(list) !== listHash) refuse(`${listName} is not the list of files that was signed`, RESIGN_HINT)
  const lines = list
    .toString()
    .split('\n')
    .filter(line => line !== '')
  if (lines.length > SIGNED_FILES_MAX)
    refuse(`${listName} lists more than ${SIGNED_FILES_MAX} files`, 'bundle them')
  let leftBytes = SIGNED_BYTES_MAX - contents.get(basename(displayPath))!.length
  for (const line of lines) {
    const [hash, path] = [line.slice(0, 64), line.slice(66)]
    const bytes =
      (await readRegularFile(locate(path), leftBytes)) ??
      refuse(
        `${path}, which was signed with ${displayPath}, is missing`,
        `copy all files that ${basename(listName)} lists`,
      )
    if (sha256(bytes) !== hash)
      refuse(`${path}, which was signed with ${displayPath}, was changed after signing`, RESIGN_HINT)
    leftBytes -= bytes.length
    contents.set(path, bytes)
  }
}
