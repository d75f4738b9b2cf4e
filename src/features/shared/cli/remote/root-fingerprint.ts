/** The option `--root` of the commands that call an authority: a fingerprint, or a file. */

import { existsSync } from 'node:fs'
import { readCertificates } from '../../../../distributed/trust/certificates/files.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { fingerprintDigits } from '../../../trust/service/authority/client/join.ts'

export const isRootFile = (root: string): boolean => existsSync(root) || /[./\\]/.test(root)

export function rootFingerprint(root: string): string {
  if (!isRootFile(root)) return fingerprintDigits(root)
  const roots = readCertificates(root)
  if (roots.length === 1) return roots[0]!.fingerprint
  throw new UsageError(
    `${root} holds ${roots.length} certificates`,
    'give the fingerprint of the one root that "putnext ca code" prints',
  )
}
