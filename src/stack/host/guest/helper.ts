/** Node's side of a guest's helpers: the forked processes of `native-shims/guest.h`. */

import { closeSync, openSync, readSync } from 'node:fs'
import { Socket } from 'node:net'
import { StackError } from '../../base/errors.ts'
import { ERRNO, orThrow } from '../host-error.ts'
import { NAMESPACE_STEPS, type NamespaceStep } from '../namespace-failure.ts'
import { loadShim, type Shim } from '../shim.ts'

interface GuestShim extends Shim {
  /** @param fds - the standard streams; the fourth word receives the channel @returns the helper's process id */
  guestFork(fds: Int32Array, ...lists: Uint8Array[]): number
  /** Waits for the end of a helper. */
  guestReap(pid: number): number
  isReadable(fd: number): 0 | 1
  /** Makes a process group the terminal's foreground, if ours is that now. */
  passTerminal(group: number): 0 | 1
  /** Takes a signal's default action, without a core dump. */
  raiseDefault(signal: number): number
}

export const guestShim = (): GuestShim => loadShim() as GuestShim

const REPORT_BYTES = 8
const ZERO = Uint8Array.of(0)

interface HelperPlan {
  /** Standard streams; /dev/null where none is given. */
  readonly stdio?: readonly (number | undefined)[]
  /**
   * For `guest-holder`: temporary paths, nothing, absolute paths with their texts, and directories to hide. For
   * `guest-keeper`: temporary paths, the holder's directory in /proc with the working directory and a word if SIGHUP is
   * ignored, arguments, and environment. A holder without paths makes no namespaces, and its directory is ''.
   */
  readonly lists: readonly (readonly (string | Buffer)[])[]
  /** Number of descriptors that follow the first report. */
  readonly descriptors?: number
  explain(step: NamespaceStep, errno: number): Error
}

function packStrings(list: readonly (string | Buffer)[]): Uint8Array {
  if (list.some(text => text.includes('\0')))
    throw new StackError('ERR_BAD_ARGUMENT', 'an argument, path or variable contains a zero byte')
  return Buffer.concat(list.flatMap(text => [Buffer.from(text), ZERO]))
}

/** A helper accepts signal numbers, and sends reports of two integers. The constructor waits for the first. */
export class GuestHelper {
  readonly pid: number
  /** From `guest-keeper`: the program's pid. From a holder: the pid whose namespaces each `guest-keeper` enters. */
  readonly programPid: number
  readonly descriptors: readonly number[]
  readonly channel: Socket
  readonly ended: Promise<void>
  onReport: (first: number, second: number) => void = () => {}

  constructor({ stdio = [], lists, descriptors = 0, explain }: HelperPlan) {
    if (process.permission?.has('child') === false)
      throw new StackError('ERR_PERMISSION', 'this Node may not start processes', {
        hint: 'add --allow-child-process',
      })
    const shim = guestShim()
    const texts = lists.map(packStrings)
    const devNull = openSync('/dev/null', 'r+')
    const fds = Int32Array.from({ length: 4 }, (_, i) => stdio[i] ?? devNull)
    this.pid = shim.guestFork(fds, ...texts)
    closeSync(devNull)
    orThrow(this.pid, 'start a process')
    const fd = fds[3]!
    // These values stay if the helper cannot take over its descriptors, and so cannot report.
    const first = Int32Array.of(-ERRNO.EBADF, NAMESPACE_STEPS.indexOf('enter'))
    readSync(fd, first)
    this.programPid = first[0]!
    const hasFailed = this.programPid < 0
    this.descriptors = Array.from({ length: hasFailed ? 0 : descriptors }, () => shim.receiveDescriptor(fd))
    const channel = new Socket({ fd }).unref().on('error', () => {})
    this.channel = channel.on('readable', () => {
      for (let report = channel.read(REPORT_BYTES); report !== null; report = channel.read(REPORT_BYTES))
        this.onReport(report.readInt32LE(0), report.readInt32LE(4))
    })
    this.ended = new Promise(resolve => channel.on('close', () => resolve(void shim.guestReap(this.pid))))
    if (hasFailed) throw explain(NAMESPACE_STEPS[first[1]!]!, -this.programPid)
  }

  send(signal: number): void {
    if (this.channel.writable) this.channel.write(Uint8Array.of(signal))
  }

  close(): Promise<void> {
    this.channel.ref().end()
    return this.ended
  }
}
