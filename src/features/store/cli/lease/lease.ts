/** `putnext lease list` and `revoke`. */

import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import type { LeaseSummary } from '../../../../distributed/store/protocol/store-types.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { findByIdPrefix, inLine, keyText, leaderApi } from '../../../shared/cli/remote/node-store.ts'
import { RUNNING_ROOT } from './running-leases.ts'

const idOf = ({ lease }: LeaseSummary): string => lease.toString(16).padStart(16, '0')

/** Hides the internal second lease of `lease run`, which ends together with the lease that the user named. */
const isListed = ({ keys }: LeaseSummary): boolean => keys.length !== 1 || !keys[0]!.startsWith(RUNNING_ROOT)

export const leaseList: CommandRun = async invocation => {
  const reported = await (await leaderApi(invocation)).leases()
  const leases = reported.leases.filter(isListed).map(lease => ({
    id: idOf(lease),
    ttlSeconds: lease.ttlMs / 1_000,
    leftSeconds: lease.leftMs / 1_000,
    keys: lease.keys.map(keyText),
    keyCount: lease.keyCount,
  }))
  invocation.out.report({ leases, others: reported.others }, () => {
    const lines = leases.map(({ id, ttlSeconds, leftSeconds, keys, keyCount }) => {
      const more = keyCount > keys.length ? ` and ${keyCount - keys.length} more` : ''
      return `${id} ${leftSeconds.toFixed(1)} of ${ttlSeconds} s left: ${keys.map(key => inLine(key, ', ')).join(', ')}${more}`
    })
    return [...lines, `${reported.others} without keys`].join('\n')
  })
}

export const leaseRevoke: CommandRun = async invocation => {
  const { args, out } = invocation
  const store = await leaderApi(invocation)
  const { leases } = await store.leases()
  const lease = findByIdPrefix(
    leases.filter(isListed),
    idOf,
    args.required('ID'),
    `lease list ${args.required('NODE')}`,
  )
  const refusal = await store.revoke(lease.lease)
  if (refusal !== '') throw new StoreRefusal(refusal)
  out.report({ id: idOf(lease) }, `ended ${idOf(lease)}`)
}
