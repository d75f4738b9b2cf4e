/**
 * Runs a program in our own namespaces, with a guest's handling of signals, stops and descendants.
 *
 * A signal that the program also received directly is not forwarded. Node resets ignored signals, so `exec` ignores HUP
 * again if bash or a terminal started it with `nohup`, or if its parent ignores HUP.
 */
import { hostError } from '../host-error.ts'
import { GuestHelper } from './helper.ts'
import { type GuestExit, type GuestSpawnOptions, startInGuest } from './program.ts'

/**
 * Ends the program's remaining descendants when the program has ended.
 * @param temporary - paths that are removed after `onExit`, or if this process is killed
 */
export async function runInForeground<Result>(
  argv: readonly string[],
  temporary: readonly string[],
  options: Pick<GuestSpawnOptions, 'env' | 'stdio' | 'ignoresHangup'>,
  onExit: (exit: GuestExit) => Result,
): Promise<Result> {
  const holder = new GuestHelper({
    lists: [temporary, [], [], []],
    explain: (_, errno) => hostError('start a process', errno),
  })
  try {
    const { helper, program } = startInGuest(holder, temporary, argv, {
      ...options,
      cwd: '.',
      foreground: true,
    })
    return await program.exited.then(onExit).finally(() => helper.close())
  } finally {
    await holder.close()
  }
}
