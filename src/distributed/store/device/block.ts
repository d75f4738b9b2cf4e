/**
 * The stored form of a device state: `putnextd`, the format version, a CRC32C of the rest, then the state in XDR. The
 * header's numbers are little-endian. A block is read whole or not at all.
 */

import { putI32le } from '../../../stack/base/bytes.ts'
import { crc32c } from '../../../stack/base/crc32c.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import { u32 } from '../journal/record.ts'
import { type DeviceState, deviceStateXdr } from './witness-types.ts'

const MAGIC = new TextEncoder().encode('putnextd')
const FORMAT_VERSION = 1
const VERSION = 8
const CRC = 12
const STATE = 16
/** Maximum block size: more than a state with all its holders needs. */
export const BLOCK_BYTES_MAX = 1_024

export class BlockCodec {
  private readonly xdr = new XdrBytes()

  write(state: DeviceState): Uint8Array {
    const body = this.xdr.encode(deviceStateXdr, state)
    const bytes = new Uint8Array(STATE + body.length)
    bytes.set(MAGIC)
    putI32le(bytes, VERSION, FORMAT_VERSION)
    bytes.set(body, STATE)
    putI32le(bytes, CRC, checksum(bytes))
    return bytes
  }

  /**
   * @returns null if the block is corrupt
   * @throws StackError `ERR_NOT_SUPPORTED` for the format of a later version
   */
  read(bytes: Uint8Array): DeviceState | null {
    if (bytes.length <= STATE || !MAGIC.every((byte, at) => bytes[at] === byte)) return null
    if (u32(bytes, CRC) !== checksum(bytes)) return null
    const version = u32(bytes, VERSION)
    if (version !== FORMAT_VERSION)
      throw new StackError(
        'ERR_NOT_SUPPORTED',
        `the state of this quorum device has format ${version}, which is newer than this program knows`,
        { hint: 'use the version of putnext that wrote it, or a later one' },
      )
    return this.xdr.decode(deviceStateXdr, bytes.subarray(STATE))
  }
}

/**
 * Computes the checksum. It is seeded with the version, to distinguish a corrupt version field from a later version.
 */
const checksum = (bytes: Uint8Array): number => crc32c(bytes, STATE, bytes.length, u32(bytes, VERSION)) >>> 0
