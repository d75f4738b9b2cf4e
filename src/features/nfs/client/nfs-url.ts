/** The location of files, as users write it: `nfs://HOST[:PORT]/EXPORT/PATH`. */
import { isPort } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'

/** The location of a file or directory on an NFS server. */
export interface FilesPlace {
  /** A name or an IP address; a zone may follow, as in `fe80::1%eth0`. */
  readonly host: string
  readonly port: number | null
  /** The path, taken literally without percent-decoding; `/` for the server itself. */
  readonly path: string
}

const NFS_URL = /^nfs:\/\/(\[[^\]/]+\]|[^/:]+)(?::([0-9]{1,5}))?(\/[^\0]*)?$/s

export const isNfsUrl = (text: string): boolean => text.startsWith('nfs://')

/**
 * Parses a URL of the form `nfs://HOST[:PORT]/EXPORT/PATH`.
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function readPlace(text: string): FilesPlace {
  const found = NFS_URL.exec(text)
  const port = found?.[2] === undefined ? null : Number(found[2])
  if (found === null || (port !== null && !isPort(port)))
    throw new StackError('ERR_BAD_ARGUMENT', `${JSON.stringify(text)} is not an NFS URL`, {
      hint: 'write nfs://HOST/EXPORT/PATH, or nfs://HOST:PORT/EXPORT/PATH',
    })
  return { host: found[1]!.replace(/^\[(.*)\]$/, '$1'), port, path: found[3] ?? '/' }
}

/** Splits a path into segments, dropping empty ones and `.`. */
export function pathNames(path: string): string[] {
  return path.split('/').filter(name => name !== '' && name !== '.')
}
