/** PEM, the text form of keys and certificates (RFC 7468). */
import { StackError } from '../errors.ts'

export interface PemBlock {
  /** The words after BEGIN, as `CERTIFICATE`. */
  readonly label: string
  readonly der: Buffer
  /** True if the block has OpenSSL's old header for a passphrase. */
  readonly isEncrypted: boolean
}

export const isPem = (text: string): boolean => text.includes('-----BEGIN ')

export function toPem(label: string, der: Uint8Array): string {
  const lines = Buffer.from(der)
    .toString('base64')
    .replace(/.{1,64}/g, '$&\n')
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`
}

/**
 * Finds all blocks. Text around them, indentation and any kind of line end are ignored.
 * @param source - name of the text, for messages
 * @throws StackError `ERR_BAD_ARGUMENT` if a block is incomplete or damaged
 */
export function pemBlocks(text: string, source: string): PemBlock[] {
  return text
    .split('-----BEGIN ')
    .slice(1)
    .map(part => {
      const label = /^([A-Z0-9 ]{1,40})-----/.exec(part)?.[1]
      const end = part.indexOf(`-----END ${label}-----`)
      if (label === undefined || end < label.length + 5)
        throw new StackError('ERR_BAD_ARGUMENT', `${source} is cut off: a BEGIN line has no END line`, {
          hint: 'copy it again, with both lines and all their dashes',
        })
      const body = part.slice(label.length + 5, end)
      const isEncrypted = body.includes('Proc-Type: 4,ENCRYPTED')
      const base64 = isEncrypted ? '' : body.replace(/\s|\\[rn]/g, '')
      if (!/^[A-Za-z0-9+/]*={0,2}$/.test(base64))
        throw new StackError(
          'ERR_BAD_ARGUMENT',
          `${source} has characters that are not base64 in its ${label}`,
          {
            hint: 'copy it again as plain text',
          },
        )
      return { label, der: Buffer.from(base64, 'base64'), isEncrypted }
    })
}
