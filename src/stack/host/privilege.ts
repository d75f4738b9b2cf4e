/** The privileges of this process and the features of this machine: facts for `putnext doctor`, without judgement. */

import { accessSync, closeSync, constants, openSync, readFileSync, statSync } from 'node:fs'
import { delimiter, join } from 'node:path'

/** Bit numbers of the capabilities that matter here. See capabilities(7). */
export const CAPABILITIES = {
  CAP_NET_BIND_SERVICE: 10,
  CAP_NET_ADMIN: 12,
  CAP_NET_RAW: 13,
  CAP_SYS_PTRACE: 19,
  CAP_SYS_ADMIN: 21,
} as const

export type Capability = keyof typeof CAPABILITIES

/**
 * `ok`: opens. `missing`: does not exist. `denied`: refused by its file mode. `barred`: refused by a device cgroup, as
 * in a container without the device. `restricted`: refused by Node's permission model. `dead`: has no driver.
 */
export type TunNodeState = 'ok' | 'missing' | 'denied' | 'barred' | 'restricted' | 'dead'

export interface TunNode {
  readonly state: TunNodeState
  /** Permission bits, such as `0600`. Empty if the device node is missing. */
  readonly mode: string
}

export interface Privileges {
  readonly uid: number
  readonly capabilities: readonly Capability[]
  /** Whether this process is outside the initial user namespace. Its capabilities then apply only within its own. */
  readonly inUserNamespace: boolean
  /** The kernel setting that keeps an ordinary user from `unshare -Urn`; '' if none is found. */
  readonly userNamespacesBlockedBy: string
  readonly tun: TunNode
  /** First C compiler in PATH, or null. */
  readonly compiler: string | null
}

/** @param status - text of `/proc/self/status` */
export function parseCapabilities(status: string): Capability[] {
  const hex = /^CapEff:\s*([0-9a-f]+)$/m.exec(status)?.[1] ?? '0'
  const bits = BigInt(`0x${hex}`)
  const names = Object.keys(CAPABILITIES) as Capability[]
  return names.filter(name => ((bits >> BigInt(CAPABILITIES[name])) & 1n) === 1n)
}

/**
 * @param uidMap - text of `/proc/self/uid_map`
 * @returns false for the initial user namespace, which maps every id to itself
 */
export function isOwnUserNamespace(uidMap: string): boolean {
  return !/^\s*0\s+0\s+4294967295\s*$/.test(uidMap)
}

export function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim()
  } catch {
    return ''
  }
}

/** @param read - returns a file's text, or '' if it does not exist */
export function userNamespaceRestriction(read: (path: string) => string = readText): string {
  if (read('/proc/self/uid_map') === '') return 'a kernel without user namespaces'
  if (read('/proc/sys/user/max_user_namespaces') === '0') return 'user.max_user_namespaces = 0'
  if (read('/proc/sys/kernel/unprivileged_userns_clone') === '0')
    return 'kernel.unprivileged_userns_clone = 0'
  if (read('/proc/sys/kernel/apparmor_restrict_unprivileged_userns') === '1')
    return 'kernel.apparmor_restrict_unprivileged_userns = 1'
  return ''
}

/** Maps open errors to device node states. open(2) returns EACCES for the file mode and EPERM for the device cgroup. */
const STATE_BY_ERRNO: Readonly<Record<string, TunNodeState>> = {
  EACCES: 'denied',
  EPERM: 'barred',
  ERR_ACCESS_DENIED: 'restricted',
}

export const TUN_PATH = '/dev/net/tun'

/** Opens and closes the device node; a device is made only by TUNSETIFF, so nothing is left behind. */
export function inspectTunNode(path = TUN_PATH, open: (path: string) => void = openAndClose): TunNode {
  let mode = ''
  try {
    const node = statSync(path, { throwIfNoEntry: false })
    if (node === undefined) return { state: 'missing', mode }
    mode = `0${(node.mode & 0o777).toString(8)}`
    open(path)
    return { state: 'ok', mode }
  } catch (error) {
    return { state: STATE_BY_ERRNO[(error as NodeJS.ErrnoException).code ?? ''] ?? 'dead', mode }
  }
}

function openAndClose(path: string): void {
  closeSync(openSync(path, 'r+'))
}

/** The problem with the device node, and its remedy. Shared by `doctor`, labs and the driver. */
export function explainTunNode({ state, mode }: TunNode): {
  readonly detail: string
  readonly remedy: string
} {
  switch (state) {
    case 'ok':
      return { detail: `can be opened (mode ${mode})`, remedy: '' }
    case 'missing':
      return {
        detail: 'the file does not exist',
        remedy: 'load the driver (modprobe tun); in a container pass the device (--device /dev/net/tun)',
      }
    case 'denied':
      return {
        detail: `its mode ${mode} forbids access`,
        remedy: `let users open it, for a container on its host: sudo chmod 666 ${TUN_PATH} (creating a device still needs CAP_NET_ADMIN, but using one that you own does not)`,
      }
    case 'barred':
      return {
        detail: 'a device cgroup forbids access, even for root',
        remedy: 'start the container with the device (--device /dev/net/tun)',
      }
    case 'restricted':
      return {
        detail: "Node's permission model forbids access",
        remedy: 'start Node without --permission, or with the right to read and write the device',
      }
    case 'dead':
      return { detail: 'the tun driver is not loaded', remedy: 'load the driver (modprobe tun)' }
  }
}

/** @returns path of the first of `names` that PATH has, or null */
export function findProgram(names: readonly string[], searchPath = process.env['PATH'] ?? ''): string | null {
  const paths = names.flatMap(name => searchPath.split(delimiter).map(directory => join(directory, name)))
  return paths.find(isExecutable) ?? null
}

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return statSync(path).isFile()
  } catch {
    return false
  }
}

/** Reads the current privileges, without caching. */
export function readPrivileges(): Privileges {
  return {
    uid: process.geteuid?.() ?? -1,
    capabilities: parseCapabilities(readText('/proc/self/status')),
    inUserNamespace: isOwnUserNamespace(readText('/proc/self/uid_map')),
    userNamespacesBlockedBy: userNamespaceRestriction(),
    tun: inspectTunNode(),
    compiler: findProgram(['cc', 'gcc', 'clang']),
  }
}
