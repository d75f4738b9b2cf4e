/** Closes the files of a host when it ends, as the kernel does for a process. */
import fs from 'node:fs'
import { fsBinding } from '../internals.ts'
import type { Life } from '../life.ts'
import type { Patches } from '../patches.ts'

/** Any code may close a host's descriptor, whose number then goes to the next file. */
export function closeFilesAtEnd(patches: Patches): void {
  const cancels = new Map<number, () => void>()
  const { close } = fsBinding.calls
  patches.set(fsBinding.calls, 'close', (fd: number, ...rest: unknown[]) => {
    cancels.get(fd)?.()
    return close(fd, ...rest)
  })
  const own = (life: Life, fd: number): number => {
    const ending = (): void => fs.closeSync(fd)
    if (life.node) cancels.set(fd, life.onEnd(ending))
    return fd
  }
  patches.swap(fs, 'openSync', (life, args, original) => own(life, original(...args)))
  patches.swap(fs, 'open', (life, args, original) => {
    const done = args.pop()
    const opened = (error: unknown, fd: number): void => (error ? done(error) : done(null, own(life, fd)))
    original(...args, typeof done === 'function' ? opened : done)
  })
}
