/** Starts the process of a lab's owner, and watches it. */
import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { stateDirectory } from '../../node/base/state-dir.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { cannotStart, describeEnd } from '../netns/node-process.ts'
import { needsUserNamespace } from '../netns/privileges.ts'
import { uplinkVariables } from '../netns/uplink.ts'
import type { HoldRequest } from './hold.ts'
import { CHANNEL_DESCRIPTOR, IN_RUNNING_LAB, IN_USER_NAMESPACE } from './protocol.ts'

/** Length of the owner's latest output that is kept for an error message, in characters. */
const OUTPUT_MAX = 2_000

function sourceArguments({ topology, source }: HoldRequest): string[] {
  if (source === null) return [IN_RUNNING_LAB, topology.name]
  return needsUserNamespace(topology) ? [IN_USER_NAMESPACE] : []
}

export class OwnerProcess {
  readonly socket: Socket
  /** Resolves to the manner of its end, such as "signal SIGKILL". */
  readonly ended: Promise<string>
  /** The end of all that it has printed. */
  output = ''
  private readonly child: ChildProcess
  private readonly runsNodes: boolean

  /** @throws StackError `ERR_PERMISSION` if this user cannot start the lab */
  constructor(request: HoldRequest) {
    const { topology, source } = request
    const words = [compiledFile('lab/owner.js'), ...sourceArguments(request)]
    const child = spawn(process.execPath, words, {
      // In a session of its own, it survives a signal to the test runner's process group.
      detached: true,
      // Its input stays empty, and ends with this process.
      stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
      env: { ...process.env, ...uplinkVariables(topology), PUTNEXT_STATE_DIR: stateDirectory() },
    }).on('error', () => {})
    if (child.pid === undefined) throw cannotStart(`the keeper of the lab ${topology.name}`)
    this.child = child
    this.runsNodes = source !== null && topology.mode !== 'netns'
    const input = child.stdin as Socket
    input.unref()
    this.socket = child.stdio[CHANNEL_DESCRIPTOR] as Socket
    this.ended = new Promise(resolve => child.once('exit', (code, by) => resolve(describeEnd(code, by))))
    this.read(child.stdout as Socket, process.stdout)
    this.read(child.stderr as Socket, process.stderr)
  }

  /** An owner that runs the nodes prints what the user's modules print, and the line at which one of them is stuck. */
  private read(from: Socket, own: NodeJS.WriteStream): void {
    from.unref().setEncoding('utf8')
    from.on('data', (text: string) => {
      this.output = (this.output + text).slice(-OUTPUT_MAX)
      if (this.runsNodes) own.write(text)
    })
  }

  /** Decides whether the owner prevents this process from exiting. */
  setReferenced(isNeeded: boolean): void {
    for (const handle of [this.child, this.socket])
      if (isNeeded) handle.ref()
      else handle.unref()
  }

  /** Only one signal is sent, because a second one would end an owner that is merely busy. */
  terminate(): void {
    if (this.runsNodes && !this.child.killed) this.child.kill('SIGTERM')
  }

  kill(): void {
    this.child.kill('SIGKILL')
    this.socket.destroy()
  }
}
