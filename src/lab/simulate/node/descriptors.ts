/** Closes the files of a host when it ends, as the kernel does for a process. */
import fs from 'node:fs'
import type { ProgramIncarnation } from '../incarnation.ts'
import { fsBinding } from '../internals.ts'
import type { Patches } from '../patches.ts'

/** Any code may close a host's descriptor, whose number then goes to the next file. */
export function closeFilesAtEnd(patches: Patches): void {
  const cancels = new Map<number, () => void>()
  const { close } = fsBinding.calls
  patches.set(fsBinding.calls, 'close', (fd: number, ...rest: unknown[]) => {
    cancels.get(fd)?.()
    return close(fd, ...rest)
  })
  const track = (incarnation: ProgramIncarnation, fd: number): number => {
    const onEnd = (): void => fs.closeSync(fd)
    if (incarnation.node) cancels.set(fd, incarnation.onEnd(onEnd))
    return fd
  }
  patches.swap(fs, 'openSync', (incarnation, args, original) => track(incarnation, original(...args)))
  patches.swap(fs, 'open', (incarnation, args, original) => {
    const done = args.pop()
    const onOpened = (error: unknown, fd: number): void =>
      error ? done(error) : done(null, track(incarnation, fd))
    original(...args, typeof done === 'function' ? onOpened : done)
  })
}
