/** A program that has been started on a node, with the kernel's TCP or with the stack's. */
import type { Readable, Writable } from 'node:stream'
import type { Verdict } from '../../../stack/base/verdict.ts'

/** How a program in a lab has ended. */
export interface LabExit {
  /** Null if a signal ended the program. */
  readonly exitCode: number | null
  readonly signal: NodeJS.Signals | null
}

export interface StartedProgram {
  readonly pid: number
  readonly stdin: Writable
  readonly stdout: Readable
  readonly stderr: Readable
  /** Never rejects. */
  readonly exited: Promise<LabExit>
  /** True if a fault of the node has ended the program, or is ending it. */
  wasKilledByFault(): boolean
  /** A likely cause if the program fails. */
  readonly advice: string | null
  /** The verdict of the relay, for a program on a stack. It still works after the end. */
  verdict?(): Verdict
  kill(signal: NodeJS.Signals): void
  /** True if the program, or one of its children, accepts TCP connections on this port. */
  listens(port: number): Promise<boolean>
  /** Resolves once the servers that the program has opened so far can be reached. */
  settle(): Promise<void>
  /** Call it after the exit. @throws StackError if data that the program has sent is lost */
  finish(): Promise<void>
  /** Ends the program and its children: with SIGTERM, and then with SIGKILL. */
  end(): Promise<void>
}
