/** One-time codes. A code yields the ID and the key of an External Account Binding (RFC 8555 §7.3.4). */
import { createHash, randomBytes } from 'node:crypto'
import { StackError } from '../../../../stack/base/errors.ts'

export interface CodeBinding {
  readonly id: string
  /** Key of the MAC, in base64url. */
  readonly key: string
}

/** 128 random bits, as four groups of hexadecimal digits. */
export const makeCode = (): string => randomBytes(16).toString('hex').match(/.{8}/g)!.join('-')

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function bindingOfCode(code: string): CodeBinding {
  const digits = code.trim().replaceAll('-', '').toLowerCase()
  if (!/^[0-9a-f]{32}$/.test(digits))
    throw new StackError('ERR_BAD_ARGUMENT', 'the code is not four groups of eight hexadecimal digits', {
      hint: 'copy all of it from the output of "putnext ca code NAME"',
    })
  const key = createHash('sha256').update(digits).digest()
  return { id: createHash('sha256').update(key).digest('hex').slice(0, 16), key: key.toString('base64url') }
}
