/**
 * The guard that waits while its nodes are alive. It is only a shell: on EOF on stdin, it execs the program that answers
 * for the dead nodes. A second Node.js process for each node's process would cost gigabytes in a lab of 256 nodes.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { distFile } from '../package-path.ts'
import { withholdDescriptors } from './processes.ts'

/** Environment variable that gives a guard the id of its nodes' process. */
export const GUARD_VARIABLE = 'PUTNEXT_GUARD_OF'

const PROGRAM = 'node/guard/main.js'
/** Pause before a guard that was killed is replaced, in ms. */
const RESPAWN_MS = 1_000

export class WaitingGuard {
  private readonly name: string
  private readonly inbox: number
  private readonly onError: (error: Error) => void
  private child: ChildProcess | null = null
  private respawnTimer: NodeJS.Timeout | undefined

  /**
   * @param name - a node's name, shown in process lists
   * @param inbox - passed to the guard as descriptor 3
   */
  constructor(name: string, inbox: number, onError: (error: Error) => void) {
    this.name = name
    this.inbox = inbox
    this.onError = onError
  }

  /** Starts the shell, unless it is running. */
  start(): void {
    if (this.child !== null) return
    clearTimeout(this.respawnTimer)
    const args = [
      '-c',
      'read -r _; exec "$@"',
      'putnext-guard',
      process.execPath,
      distFile(PROGRAM),
      this.name,
    ]
    const env = { ...process.env, NODE_OPTIONS: '', [GUARD_VARIABLE]: String(process.pid) }
    try {
      withholdDescriptors()
      // Detached, so that it outlives a signal to the node's process group.
      const child = spawn('/bin/sh', args, {
        env,
        cwd: '/',
        detached: true,
        stdio: ['pipe', 'ignore', 'ignore', this.inbox],
      })
      child.on('error', this.onError)
      if (child.pid === undefined) return
      child.on('exit', () => {
        if (this.child !== child) return
        this.child = null
        this.respawnTimer = setTimeout(() => this.start(), RESPAWN_MS).unref()
      })
      child.unref()
      ;(child.stdin as Socket).unref()
      this.child = child
    } catch (error) {
      this.onError(error as Error)
    }
  }

  /**
   * Runs the program although this process lives. It is not replaced.
   * @param onEnd - gets false if the program did not start, failed or was killed
   */
  runNow(onEnd: (isDone: boolean) => void): void {
    this.start()
    const { child } = this
    this.child = null
    if (child === null) return onEnd(false)
    child.once('exit', code => onEnd(code === 0))
    child.stdin!.destroy()
  }

  /** Kills the guard. Resolves once it has exited. */
  async stop(): Promise<void> {
    const { child } = this
    this.child = null
    clearTimeout(this.respawnTimer)
    if (child === null || !child.kill('SIGKILL')) return
    child.ref()
    await new Promise(resolve => child.once('exit', resolve))
  }
}
