/** The leader's check that a location can serve as a quorum device, made before the members rely on it. */

import { StackError } from '../../../stack/base/errors.ts'
import { RpcError } from '../../rpc/index.ts'
import { isRefusedByGate } from '../../rpc/server/gate.ts'
import type { DeviceLink } from './link.ts'

export type DeviceProblem =
  'witness-missing' | 'witness-taken' | 'witness-unwritable' | 'witness-unreachable' | 'witness-closed'

/** @returns null if there is no problem */
export async function probeDevice(
  link: DeviceLink,
  endpoint: string,
  cluster: bigint,
): Promise<DeviceProblem | null> {
  try {
    await link.probe(endpoint, cluster)
    return null
  } catch (error) {
    // The witness logs the reason on its own node.
    if (error instanceof RpcError && error.status === 'SYSTEM_ERR') return 'witness-unwritable'
    if (isRefusedByGate(error)) return 'witness-closed'
    if (!endpoint.startsWith('/')) return 'witness-unreachable'
    const code = error instanceof StackError ? error.code : null
    if (code === 'ERR_NOT_FOUND') return 'witness-missing'
    return code === 'ERR_BAD_CONFIG' ? 'witness-taken' : 'witness-unwritable'
  }
}
