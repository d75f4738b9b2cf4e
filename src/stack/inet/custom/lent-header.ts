/** The header of a received packet, which a user's transport may read only while it handles that packet. */
import { StackError } from '../../base/errors.ts'
import { INSPECT } from '../../streams/mblk/print.ts'

export class LentHeader extends DataView<ArrayBuffer> {
  /** The whole buffer, which begins with the ports. */
  readonly packet = new DataView(this.buffer)
  isLent = false
  /** Bytes of this packet's header. The buffer has room for the longest. */
  size = 0

  override get byteLength(): number {
    return this.size
  }

  [INSPECT](): string {
    const bytes = new Uint8Array(this.buffer, this.byteOffset, this.size)
    const hex = Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join(' ')
    return `Header { ${this.isLent ? hex : 'no longer valid'} }`
  }
}

type Getter = (this: LentHeader, offset: number, isLittleEndian?: boolean) => unknown

function expiredError(name: string, getter: Getter): StackError {
  const text = `header.${name}: a header is valid only until the handler returns; keep the values that you need`
  const error = new StackError('ERR_MODULE_FAULT', text)
  Error.captureStackTrace(error, getter)
  return error
}

for (const name of Object.getOwnPropertyNames(DataView.prototype).filter(key => key.startsWith('get'))) {
  const read: Getter = Reflect.get(DataView.prototype, name)
  const bytes = Number(/\d+/.exec(name)) / 8
  const value: Getter = function (offset, isLittleEndian) {
    if (!this.isLent) throw expiredError(name, value)
    if (offset + bytes > this.size)
      throw new RangeError(`header.${name}(${offset}): the header has ${this.size} bytes`)
    return read.call(this, offset, isLittleEndian)
  }
  Object.defineProperty(LentHeader.prototype, name, { value, writable: true, configurable: true })
}
