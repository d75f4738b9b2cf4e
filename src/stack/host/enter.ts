/** Starts programs in namespaces, and tries whether that is allowed, with the helper of native-shims/enter.c. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { StackError } from '../base/errors.ts'
import { ERRNO } from './host-error.ts'
import { NAMESPACE_STEPS, type NamespaceFailure } from './namespace-failure.ts'
import { PACKAGE_ROOT } from './package-path.ts'
import { shimHint } from './shim.ts'

/** The helper performs these in order. Mounts never reach the namespace that it came from. */
export type EnterAction =
  /** New user, network and mount namespaces, in which this user is root. Root keeps all its ids. */
  | readonly ['user']
  | readonly ['network']
  | readonly ['mounts']
  | readonly ['host-name', name: string]
  /** A new PID namespace with its /proc. All its processes end when the program or the helper does. */
  | readonly ['processes']
  /** Enters the user, network and mount namespaces of a process, and keeps the working directory. */
  | readonly ['join', directoryInProc: string]
  | readonly ['join-network', path: string]
  /** Covers a file, or a symbolic link itself. A file directly in /etc may be missing. */
  | readonly ['bind', path: string, from: string]
  | readonly ['text', path: string, text: string]
  /** Covers a directory with an empty one. With `scratch`, all users may write there. */
  | readonly ['hide' | 'scratch', directory: string]
  /** Unmounts, or makes a bind mount writable again. A failure is ignored. */
  | readonly ['detach' | 'writable', path: string]
  /** Shows the links of the current network namespace in /sys. */
  | readonly ['own-sys', label: string]
  | readonly ['own-run', directory: string]
  /** After `own-run`, shows a path of the covered /run again, read-only. */
  | readonly ['share', path: string]
  /** Writes a setting. Opening the file fails in the step `proc`, and writing it in the step `link`. */
  | readonly ['set', path: string, value: string]
  /** For trials: starts the loopback, or makes a TUN device. */
  | readonly ['loopback' | 'tun']
  /**
   * Takes the ids of a user. Without root, the program only appears to have them, and keeps the caller's files.
   * The groups are numbers with commas between them, the primary one first.
   */
  | readonly ['become', uid: string, groups: string]
  /** Waits for a signal, and so keeps its namespaces open. */
  | readonly ['hold']
  /** Bounds the logs and the journal in a lab's folder, until the lab is gone; see native-shims/trim.c. */
  | readonly ['trim', folder: string]
  /**
   * Stays as the program's parent, and ends all its descendants with it; see native-shims/guest-reaper.c. If the program
   * cannot start, the errno is written to descriptor 3.
   */
  | readonly ['reap' | 'reap-filter']

/** Longest time of a trial, in ms. */
const TRIAL_MS = 60_000

/** The prebuilt helper is static, so it also runs under glibc. */
function helperPath(): string {
  const paths = ['build', `prebuilds/linux-${process.arch}-musl`].map(
    folder => `${PACKAGE_ROOT}${folder}/putnext-enter`,
  )
  const found = paths.find(existsSync)
  if (found !== undefined) return found
  const hint = shimHint()
  throw new StackError('ERR_SHIM_MISSING', `the native addon lacks its program putnext-enter; ${hint}`, {
    hint,
  })
}

/**
 * The program keeps the helper's process id. If an action fails, the helper prints why, and exits with 77 for a missing
 * privilege or else with 126.
 * @returns the words before a command that shall run after these actions
 */
export function enterArgv(...actions: readonly EnterAction[]): [string, ...string[]] {
  return [helperPath(), ...actions.flat(), '--']
}

/** Performs actions in a process that ends at once. @returns null if all of them succeed */
export function tryActions(...actions: readonly EnterAction[]): NamespaceFailure | null {
  if (process.permission?.has('child') === false)
    throw new StackError('ERR_PERMISSION', 'this Node may not start processes', {
      hint: 'add --allow-child-process',
    })
  const [helper, ...words] = enterArgv(...actions)
  const { status, signal, stdout, error } = spawnSync(helper, words, { encoding: 'utf8', timeout: TRIAL_MS })
  if (status === 0) return null
  // A seccomp filter may kill the caller instead of refusing the call, as systemd's does by default.
  if (signal === 'SIGSYS') return { step: 'unshare', errno: ERRNO.EPERM }
  const [, step, errno] = /^(\d+) (\d+)$/m.exec(stdout ?? '') ?? []
  if (step !== undefined) return { step: NAMESPACE_STEPS[Number(step)]!, errno: Number(errno) }
  const isRefused = (error as NodeJS.ErrnoException | undefined)?.code === 'EACCES'
  throw new StackError(
    isRefused ? 'ERR_PERMISSION' : 'ERR_HOST',
    `cannot run ${helper}: ${error?.message ?? `it ended with ${signal ?? status}`}`,
    isRefused ? { hint: `chmod +x ${helper}; its file system must not be mounted with noexec` } : {},
  )
}
