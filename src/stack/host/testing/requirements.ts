/** Requirements of tests on the machine. A test is skipped if one is not met, with the reason in its name. */

import { createSocket } from 'node:dgram'
import { readFileSync } from 'node:fs'
import { findProgram, inspectTunNode, parseCapabilities } from '../privilege.ts'
import { type Shim, tryShim } from '../shim.ts'

/** The shim, or null. Tests guarded by {@link missing} may assume that it is loaded. */
export const shim: Shim | null = tryShim()

/** `ipv6`: the kernel has IPv6 sockets. `::1`: its loopback also has that address. */
export type HostRequirement =
  'linux' | 'root' | 'shim' | 'packet' | 'namespaces' | 'tun' | 'ip' | 'compiler' | 'ipv6' | '::1'

/** The reason to skip a test of a feature that came with a later release of Node 26. */
export const NEWER_NODE = 'needs a newer Node'

/** The summary of a run groups skipped tests by these texts, so each cause has one text. */
const CHECKS: Readonly<Record<HostRequirement, () => string>> = {
  linux: () => (process.platform === 'linux' ? '' : 'not Linux'),
  root: () => missing('linux') || (process.geteuid?.() === 0 ? '' : 'not root'),
  shim: () => missing('linux') || (shim === null ? 'no native addon' : ''),
  packet: () =>
    missing('shim') ||
    ((shim as Partial<Shim>).packetOpen === undefined ? 'old native addon: scripts/build-shim' : ''),
  namespaces: () =>
    missing('linux') || (isAdmin() ? '' : missing('root') || 'no CAP_SYS_ADMIN or CAP_NET_ADMIN'),
  tun: () => {
    const { state } = inspectTunNode()
    return missing('linux') || (state === 'ok' ? '' : `/dev/net/tun ${state}`)
  },
  ip: () => missing('linux') || missingProgram('ip'),
  compiler: () => (findProgram(['cc', 'gcc', 'clang']) === null ? 'no C compiler' : ''),
  ipv6: () => (bindIpv6Loopback() === 'EAFNOSUPPORT' ? 'no IPv6' : ''),
  '::1': () => missing('ipv6') || (bindIpv6Loopback() === 'EADDRNOTAVAIL' ? 'no ::1' : ''),
}

function isAdmin(): boolean {
  const held = parseCapabilities(readFileSync('/proc/self/status', 'utf8'))
  return held.includes('CAP_SYS_ADMIN') && held.includes('CAP_NET_ADMIN')
}

/** @returns the error code of binding a socket to ::1, if that fails. With this lookup, Node binds synchronously. */
function bindIpv6Loopback(): string | undefined {
  let code: string | undefined
  const socket = createSocket({ type: 'udp6', lookup: (address, _, done) => done(null, address, 6) })
  socket.on('error', (error: NodeJS.ErrnoException) => {
    code = error.code
  })
  socket.bind({ address: '::1', port: 0, exclusive: true }).close()
  return code
}

/** @returns the reason of the first requirement that is not met, or '' if all are met */
export function missing(...wanted: readonly HostRequirement[]): string {
  return wanted.reduce((reason, one) => reason || CHECKS[one](), '')
}

/** @returns a reason that names the first of these programs that PATH lacks, or '' if it has all */
export function missingProgram(...names: readonly string[]): string {
  const absent = names.find(name => findProgram([name]) === null)
  return absent === undefined ? '' : `no ${absent}`
}

/** A suite's name with the reason why it is skipped. */
export function titleWithSkipReason(title: string, reason: string): string {
  return reason === '' ? title : `${title} [skipped: ${reason}]`
}

/** Skips the running test if there is a reason. For the rows of a table, whose titles are a pattern. */
export function skipFor(context: { skip(condition: boolean, note: string): void }, reason: string): void {
  context.skip(reason !== '', reason)
}
