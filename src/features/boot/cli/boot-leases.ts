/** `putnext boot leases`: the machines of a boot service. */

import { tableText } from '../../../stack/base/text/table.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import type { BootLeaseRow, BootListing } from '../service/service.ts'

const ROLES = { server: 'DHCP server', proxy: 'beside another DHCP server', off: 'without DHCP' }

export const bootLeases: CommandRun = async invocation => {
  const listing = await nodeClient(invocation).json<BootListing>('GET', '/boot/leases')
  invocation.out.report(listing, () => formatListing(listing, invocation.out.columns))
}

function formatListing({ dhcp, links, nowMs, leases }: BootListing, width: number): string {
  const rows = leases.map(row => [
    row.mac,
    row.name ?? `not listed${row.hostName === '' ? '' : ` (${row.hostName})`}`,
    row.address ?? '-',
    formatLease(row, nowMs),
    row.stepMs === null ? '-' : `${row.step}, ${formatDuration(nowMs - row.stepMs)} ago`,
  ])
  const table = tableText([['mac', 'machine', 'address', 'lease', 'last step'], ...rows], width)
  return `${ROLES[dhcp]}, on ${links.join(', ')}\n${rows.length === 0 ? 'no machine has asked yet' : table}`
}

function formatLease({ state, untilMs }: BootLeaseRow, nowMs: number): string {
  if (untilMs === null) return '-'
  return state === 'ended'
    ? `ended ${formatDuration(nowMs - untilMs)} ago`
    : `${state}, ${formatDuration(untilMs - nowMs)} left`
}

function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1_000)
  if (seconds < 120) return `${seconds} s`
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`
}
