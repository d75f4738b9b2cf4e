/** SO_REUSEPORT on the kernel's sockets. Node has it from 22.12 and 23.1 on, and ignores the option before. */
import { StackError } from '../base/errors.ts'

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)

export const HAS_REUSE_PORT = major === 22 ? minor >= 12 : major === 23 ? minor >= 1 : major > 23

/** The option for Node's `listen` or `createSocket`. @throws StackError `ERR_NOT_SUPPORTED` */
export function reusePortOption(isWanted: boolean | undefined): { reusePort?: true } {
  if (isWanted !== true) return {}
  if (HAS_REUSE_PORT) return { reusePort: true }
  throw new StackError('ERR_NOT_SUPPORTED', "reusePort on the kernel's sockets needs Node 22.12 or newer")
}
