/** Network settings under `/proc/sys/net`, read and written inside a namespace. See sysctl(8). */

import { StackError } from '../base/errors.ts'
import { type Advice, ERRNO, orThrow } from './host-error.ts'
import type { ShimNamespaces } from './shim.ts'

const VALUE_MAX_BYTES = 4096
/** The only setting whose value the kernel may not support. */
const CONGESTION_CONTROL = 'net.ipv4.tcp_congestion_control'

const ADVICE: Advice = {
  ENOENT: { meaning: 'there is no such setting, or no such namespace' },
  EACCES: { meaning: 'you lack permission to change it', hint: 'run as root or with CAP_NET_ADMIN' },
  EROFS: {
    meaning: '/proc/sys is mounted read-only',
    hint: 'start a container with --security-opt systempaths=unconfined',
  },
}

/**
 * @param name - `net.ipv4.ip_forward`, or with slashes where a part has a dot: `net/ipv4/conf/eth0.1/forwarding`
 */
export function sysctlPath(name: string): string {
  const parts = name.split(name.includes('/') ? '/' : '.')
  if (
    parts[0] !== 'net' ||
    parts.length < 2 ||
    parts.some(part => part === '' || part === '..' || part === '.')
  ) {
    throw new StackError('ERR_BAD_ARGUMENT', `${JSON.stringify(name)} is not a setting under net.`)
  }
  return `/proc/sys/${parts.join('/')}`
}

/**
 * @param namespace - path, or '' for the current one
 * @throws {@link StackError} `ERR_NOT_FOUND`, `ERR_ACCESS`, `ERR_BAD_ARGUMENT`
 */
export function setSysctl(
  shim: ShimNamespaces,
  namespace: string,
  name: string,
  value: string | number,
): void {
  const bytes = new TextEncoder().encode(`${value}\n`)
  const result = shim.nsFile(namespace, sysctlPath(name), bytes, 1)
  if (result === -ERRNO.ENOENT || result === -ERRNO.EPERM) refuseAlgorithm(shim, namespace, name, value)
  orThrow(result, `set ${name}`, ADVICE)
}

/**
 * Explains why a congestion control algorithm was refused. Algorithms are kernel modules: ENOENT means that the module
 * is missing, EPERM that only the initial namespace may select it.
 * @see tcp_set_default_congestion_control, net/ipv4/tcp_cong.c
 * @throws StackError `ERR_NOT_SUPPORTED` in those cases
 */
function refuseAlgorithm(
  shim: ShimNamespaces,
  namespace: string,
  name: string,
  value: string | number,
): void {
  if (name !== CONGESTION_CONTROL) return
  const readAlgorithms = (which: string): string[] => {
    const bytes = new Uint8Array(VALUE_MAX_BYTES)
    const path = sysctlPath(`net.ipv4.tcp_${which}_congestion_control`)
    const length = shim.nsFile(namespace, path, bytes, 0)
    return length < 0 ? [] : new TextDecoder().decode(bytes.subarray(0, length)).trim().split(/\s+/)
  }
  const available = readAlgorithms('available')
  if (available.length === 0) return
  const allowed = readAlgorithms('allowed')
  if (available.includes(String(value))) {
    throw new StackError('ERR_NOT_SUPPORTED', `namespaces may not use the congestion control ${value}`, {
      hint: `they may use: ${allowed.join(', ')}; root can add to net.ipv4.tcp_allowed_congestion_control`,
    })
  }
  throw new StackError('ERR_NOT_SUPPORTED', `this kernel has no congestion control ${value}`, {
    hint: `it has: ${available.join(', ')}; others are modules, as in: modprobe tcp_${value}`,
  })
}

/** @returns the value without its line end */
export function getSysctl(shim: ShimNamespaces, namespace: string, name: string): string {
  const bytes = new Uint8Array(VALUE_MAX_BYTES)
  const length = orThrow(shim.nsFile(namespace, sysctlPath(name), bytes, 0), `read ${name}`, ADVICE)
  return new TextDecoder().decode(bytes.subarray(0, length)).trimEnd()
}
