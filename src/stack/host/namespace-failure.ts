/**
 * Explains why namespaces could not be made, for `exec`, labs and benchmarks alike. The machine's settings only explain
 * a call that has failed. They never predict one: an AppArmor profile or a seccomp filter changes the outcome.
 */
import { existsSync, readlinkSync } from 'node:fs'
import { StackError } from '../base/errors.ts'
import { ERRNO, errnoName, hostError } from './host-error.ts'
import { explainTunNode, inspectTunNode, readText, TUN_PATH, userNamespaceRestriction } from './privilege.ts'

/** In the order of `enum step` in native-shims/guest.h. */
export const NAMESPACE_STEPS = [
  'unshare',
  'map',
  'tun',
  'mount',
  'enter',
  'cwd',
  'exec',
  'link',
  'proc',
] as const
export type NamespaceStep = (typeof NAMESPACE_STEPS)[number]

export interface NamespaceFailure {
  readonly step: NamespaceStep
  readonly errno: number
}

const EXEC_OPTIONS = `--device ${TUN_PATH} --security-opt seccomp=unconfined --security-opt apparmor=unconfined`
/** The options of `docker run` for each use. A lab also has to write the settings of its namespaces in /proc/sys. */
const CONTAINER_OPTIONS = { exec: EXEC_OPTIONS, lab: `${EXEC_OPTIONS} --security-opt systempaths=unconfined` }
type NamespaceUse = keyof typeof CONTAINER_OPTIONS
type Cause = readonly [cause: string, remedy: string, kind?: typeof StackError]

/** The system refuses the namespaces themselves, rather than a device or a mount in them. */
export class NamespacesDeniedError extends StackError {}

const DENIAL_ERRNOS = [ERRNO.EPERM, ERRNO.EACCES, ERRNO.ENOSPC, ERRNO.EINVAL, ERRNO.ENOSYS, ERRNO.EROFS]

/** A file such as /.dockerenv is no sign: virtual machines that are made from an image have it too. */
const isInContainer = (): boolean => / \/proc\/sys proc ro\b/.test(readText('/proc/self/mounts'))

/** A container gets all its options at once, so that one new start is enough. */
function containerRemedy(use: NamespaceUse): string {
  const restriction = userNamespaceRestriction()
  const onHost = restriction.includes(' = ') ? `; and on its host: ${settingRemedy(restriction)}` : ''
  // With a writable /proc/sys, the container's root could change settings of the whole host.
  const asUser = use === 'lab' && process.geteuid!() === 0 ? ' and an ordinary --user' : ''
  return `start the container with ${CONTAINER_OPTIONS[use]}${asUser}${onHost}`
}

function settingRemedy(restriction: string): string {
  const [setting, value] = restriction.split(' = ')
  return `sudo sysctl -w ${setting}=${restriction.includes('max_') ? 15_000 : 1 - Number(value)}`
}

/** @param restriction - a result of {@link userNamespaceRestriction} */
function userNamespaceRemedy(restriction: string, use: NamespaceUse): string {
  if (isInContainer()) return containerRemedy(use)
  if (!restriction.includes(' = ')) return 'run as root'
  if (!restriction.includes('apparmor')) return settingRemedy(restriction)
  const profile = `abi <abi/4.0>, profile putnext "${process.execPath}" flags=(unconfined) { userns, }`
  const file = '/etc/apparmor.d/putnext'
  return `allow them to this Node: echo '${profile}' | sudo tee ${file} && sudo apparmor_parser -r ${file}; or to all programs (for a container, on its host): ${settingRemedy(restriction)}`
}

/** @returns why the TUN device's file does not open, with the remedy; null if it opens */
export function tunCause(use: NamespaceUse, tun = inspectTunNode()): Cause | null {
  if (tun.state === 'ok') return null
  const { detail, remedy } = explainTunNode(tun)
  const isWithheld = tun.state === 'barred' || (tun.state === 'missing' && isInContainer())
  return [detail, isWithheld ? containerRemedy(use) : remedy]
}

function diagnoseFailure({ step, errno }: NamespaceFailure, use: NamespaceUse): Cause | null {
  const tun = step === 'tun' ? tunCause(use) : null
  if (tun !== null) return [`${TUN_PATH} does not open: ${tun[0]}`, tun[1]]
  if (!DENIAL_ERRNOS.includes(errno)) return null
  const container = containerRemedy(use)
  if (step === 'proc')
    return [
      errno === ERRNO.EROFS ? '/proc/sys is read-only' : 'parts of /proc are masked or forbidden',
      `${container}; in a systemd unit, remove ProtectKernelTunables`,
    ]
  if (
    step === 'map' &&
    (process.getuid!() !== process.geteuid!() || process.getgid!() !== process.getegid!())
  )
    return [
      'this process has changed only its effective user or group',
      'change them with process.setgid() and process.setuid(), or start the network first',
    ]
  const bar = userNamespaceRestriction()
  if (step === 'map' && process.geteuid!() === 0 && !bar.includes('apparmor'))
    return ['root needs CAP_SETFCAP', 'start a container with --cap-add SETFCAP, or as an ordinary user']
  if (errno === ERRNO.ENOSPC && !bar.includes('max_'))
    return [
      'a limit on namespaces is reached',
      'raise the sysctl user.max_user_namespaces, user.max_net_namespaces or user.max_mnt_namespaces',
      NamespacesDeniedError,
    ]
  // A container shows its host's AppArmor setting, so the filter comes first.
  const isFiltered = /^Seccomp:\s*2/m.test(readText('/proc/self/status'))
  if ((step === 'unshare' || step === 'enter') && errno !== ERRNO.ENOSPC && isFiltered)
    return [
      'a seccomp filter forbids namespaces',
      `${container}; in a systemd unit, remove RestrictNamespaces`,
      NamespacesDeniedError,
    ]
  if (bar !== '')
    return [`user namespaces are barred by ${bar}`, userNamespaceRemedy(bar, use), NamespacesDeniedError]
  if (step === 'tun' || step === 'link')
    return ['devices need CAP_NET_ADMIN', 'start a container with --cap-add NET_ADMIN']
  const remedy = `run outside of a chroot, or ${container}`
  if (step === 'mount') return ['the system forbids mounts', remedy]
  return ['the system forbids user namespaces', remedy, NamespacesDeniedError]
}

/** @param action - completes "cannot ..." @returns `ERR_PERMISSION` with a remedy, if a privilege is missing */
export function explainNamespaceFailure(
  action: string,
  failure: NamespaceFailure,
  use: NamespaceUse,
): StackError {
  const cause = diagnoseFailure(failure, use)
  if (cause === null) return hostError(action, failure.errno)
  const [reason, hint, Kind = StackError] = cause
  return new Kind('ERR_PERMISSION', `cannot ${action}: ${reason} (${errnoName(failure.errno)})`, { hint })
}

/** @throws StackError `ERR_NOT_SUPPORTED` if /proc is that of another PID namespace */
export function requireOwnProc(): void {
  // Programs would enter the namespaces of an unrelated process.
  if (!existsSync('/proc/self') || readlinkSync('/proc/self') !== `${process.pid}`)
    throw new StackError('ERR_NOT_SUPPORTED', '/proc does not show this process', {
      hint: 'mount it, as with unshare --mount-proc',
    })
}
