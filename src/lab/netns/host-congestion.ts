/** The congestion control of an `iperf` event on a kernel host. */

import { existsSync, readFileSync } from 'node:fs'
import { release } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { attempt } from '../../node/base/attempt.ts'
import { PortCongestion } from '../../stack/host/netlink/port-congestion.ts'
import { formatProcEndpoint } from '../../stack/host/proc-tcp.ts'
import { getSysctl } from '../../stack/host/sysctl.ts'
import { kernelName } from '../../stack/transport/congestion/controls.ts'
import type { RunningLab } from './running-lab.ts'

/** Interval between checks that iperf3 has connected, in ms. */
const CHECK_MS = 50
/** The state ESTABLISHED in /proc/net/tcp. */
const ESTABLISHED = '01'

const readIfExists = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '')

/** @returns a message unless the kernel has this control, or a module of that name to load on first use */
export function missingInKernel(congestion: string): string | null {
  const name = kernelName(congestion)
  const known = readIfExists('/proc/sys/net/ipv4/tcp_available_congestion_control').trim().split(' ')
  if (
    known.includes(name) ||
    readIfExists(`/lib/modules/${release()}/modules.dep`).includes(`/tcp_${name}.ko`)
  )
    return null
  return `this kernel has no congestion control named "${name}"; known: ${known.join(', ')}`
}

interface HostTest {
  readonly host: string
  readonly address: string
  readonly port: number
  readonly congestion: string | undefined
}

/** The client of iperf3, once started. */
interface HostClient<T> {
  readonly pid: number | undefined
  readonly result: Promise<T>
}

/** True once iperf3 has both its connections to the server, for control and for data. */
function isConnected(pid: number | undefined, address: string, port: number): boolean {
  // The process may have just ended.
  const table =
    attempt(() => readIfExists(`/proc/${pid}/net/${address.includes(':') ? 'tcp6' : 'tcp'}`)) ?? ''
  const wanted = ` ${formatProcEndpoint({ address, port })} ${ESTABLISHED} `
  return table.split('\n').filter(line => line.includes(wanted)).length >= 2
}

/**
 * Runs the client of a test. iperf3 sets the control only after it has connected, and a socket that began with BBR
 * keeps its pacing under any other control. So where BBR is the default, a route sets the control from the start.
 */
export async function withoutPacingOfBbr<T>(
  lab: RunningLab,
  { host, address, port, congestion }: HostTest,
  start: () => HostClient<T>,
): Promise<T> {
  const byDefault = getSysctl(lab.site.shim, lab.namespacePath(host), 'net.ipv4.tcp_congestion_control')
  if (congestion === undefined || congestion === byDefault || !byDefault.startsWith('bbr'))
    return start().result
  const choice = new PortCongestion(address, port, kernelName(congestion))
  const apply = (): void => lab.links(host, control => choice.apply(control))
  try {
    apply()
    const client = start()
    const ended = Promise.allSettled([client.result])
    while (!(await Promise.race([ended, delay(CHECK_MS)])) && !isConnected(client.pid, address, port)) apply()
    lab.links(host, control => choice.release(control))
    return await client.result
  } finally {
    lab.links(host, control => choice.remove(control))
  }
}
