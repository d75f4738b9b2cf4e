/** The directory of an authority, as `putnext ca init` makes it, and the files of its holders. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { replaceFile, replaceFiles } from '../../../stack/host/file/write-file.ts'
import { type Certificate, certificatesPem } from './certificate.ts'
import { trustedPath } from './chain.ts'
import { readCertificates, readKeyHolder } from './files.ts'
import type { KeyHolder } from './issue.ts'
import { keyPem } from './keys.ts'

export const ROOT_FILE = 'root.crt'

export interface HolderFiles {
  readonly certificate: string
  readonly key: string
}

export interface StoredAuthority {
  readonly roots: readonly Certificate[]
  readonly authority: KeyHolder
}

export const holderFiles = (directory: string, name: string): HolderFiles => ({
  certificate: join(directory, `${name}.crt`),
  key: join(directory, `${name}.key`),
})

export const writeCertificates = (path: string, certificates: readonly Certificate[]): void =>
  replaceFile(path, certificatesPem(certificates), 0o644)

export function writeKeyHolder(files: HolderFiles, { key, chain }: KeyHolder): void {
  replaceFiles([
    [files.key, keyPem(key), 0o600],
    [files.certificate, certificatesPem(chain), 0o644],
  ])
}

/** Writes all that an authority needs. The root's key is not part of it. */
export function writeAuthority(directory: string, { roots, authority }: StoredAuthority): void {
  writeKeyHolder(holderFiles(directory, 'authority'), authority)
  writeCertificates(join(directory, ROOT_FILE), roots)
}

export const hasAuthority = (directory: string): boolean => existsSync(join(directory, ROOT_FILE))

/** @throws StackError `ERR_NOT_FOUND`, or why the files do not fit each other */
export function readAuthority(directory: string): StoredAuthority {
  if (!hasAuthority(directory))
    throw new StackError('ERR_NOT_FOUND', `there is no CA in ${directory}`, {
      hint: `make one: putnext ca init ${directory}`,
    })
  const roots = readCertificates(join(directory, ROOT_FILE))
  const { certificate, key } = holderFiles(directory, 'authority')
  const authority = readKeyHolder(certificate, key)
  trustedPath(authority.chain, roots)
  return { roots, authority }
}
