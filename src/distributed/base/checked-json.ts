/** The format of small state files: a header line with a title, a version and a checksum, and a line of JSON. */
import { crc32c } from '../../stack/base/crc32c.ts'
import { StackError } from '../../stack/base/errors.ts'

export interface CheckedJsonFormat {
  /** First word of the header. */
  readonly title: string
  readonly version: number
}

const checksum = (text: string): string => (crc32c(Buffer.from(text)) >>> 0).toString(16)

export function writeCheckedJson({ title, version }: CheckedJsonFormat, value: object): Uint8Array {
  const body = JSON.stringify(value)
  return Buffer.from(`${title} ${version} ${checksum(body)}\n${body}\n`)
}

/** @returns null if the text is damaged @throws StackError `ERR_NOT_SUPPORTED` for a later version */
export function parseCheckedJson(format: CheckedJsonFormat, text: string, path: string): object | null {
  const [header = '', body = ''] = text.split('\n')
  const [title, version, sum] = header.split(' ')
  if (title === format.title && Number(version) > format.version)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `${path} has format ${version}, newer than this program knows`,
      { hint: 'use the version of putnext that wrote it, or a later one' },
    )
  return title === format.title && sum === checksum(body) ? JSON.parse(body) : null
}
