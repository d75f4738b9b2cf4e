/**
 * One incarnation of a node in a shared process. It stands for what signals do to a node's own process. A kill needs a
 * few free descriptors and a new process. Without them it resets no connection, and logs `node.no-guard`.
 */
import { AsyncResource } from 'node:async_hooks'
import { closeSync, openSync } from 'node:fs'
import { dirname } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { anyAborted } from '../../stack/base/delay.ts'
import { formatTrace } from '../../stack/checks/code-failure.ts'
import { Tun } from '../../stack/driver/tun.ts'
import { fileLog } from '../../stack/host/process/process-log.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { assertFree } from '../../stack/host/socket-file.ts'
import { Arena } from '../../stack/streams/mblk/arena.ts'
import { EventLog } from '../base/event-log.ts'
import { controlSocketPath } from '../base/state-dir.ts'
import { ControlPort } from '../control/control.ts'
import { type CodeOwner, codeOwners } from '../modules/code-owner.ts'
import { hasLoadedModules } from '../modules/stray-faults.ts'
import { type CreationListener, Node } from '../node.ts'
import { earlyWatcher, formatLeak } from './incarnation.ts'
import type { SharedConfigs } from './shared-config.ts'
import { SharedControl } from './shared-control.ts'
import type { LoadedNode } from './shared-load.ts'
import { SharedMachine } from './shared-machine.ts'
import { NodeMemory, type SharedSlabs } from './shared-slabs.ts'

export interface SharedNodePlan {
  /** The node file, as a lab writes it for `node run`. */
  readonly file: string
  /** The file to which the lines of `node run` are appended. */
  readonly log: string
  /** Path of the node's network namespace. */
  readonly namespace: string
  /** A file with the node's key `hosts`, in JSON. In a large lab, that table would be most of each node file. */
  readonly hosts?: string
}

export type SharedEnd = 'stop' | 'kill' | 'power-off'

export interface SharedIncarnation {
  /**
   * Resolves with words such as "exit code 1" when the node has ended for any reason. Its devices and sockets are
   * closed by then. It never rejects.
   */
  readonly ended: Promise<string>
  /** Like SIGTERM, like SIGKILL, or like SIGKILL for the node and its guard. A kill may follow a stop. */
  end(how: SharedEnd): void
  /** Like SIGSTOP: the node handles no packet, timer or request. */
  pause(): void
  resume(): void
}

/** The parts that the incarnations of a process have in common. */
export interface IncarnationHost {
  readonly shim: Shim
  readonly configs: SharedConfigs
  readonly slabs: SharedSlabs
  /** The nodes may load any file of a user, and not only those that say `'use shared'`. */
  readonly sharesModules: boolean
  count(): number
  /** Resolves when it is this node's turn to start. */
  turnToStart(): Promise<void>
  onStarted(): void
  /** Called for each request to a control port. */
  onRequest(): void
}

const KILLED = 'signal SIGKILL'

export class NodeInProcess implements SharedIncarnation, CodeOwner {
  readonly ended: Promise<string>
  identity: CodeOwner['identity'] = null
  private readonly host: IncarnationHost
  private readonly memory: NodeMemory
  /** The context in which this node owns the code that runs. Any node may load a user's file later. */
  private readonly scope: AsyncResource
  private readonly machine: SharedMachine
  /** Aborted by every kind of end. */
  private readonly ending = new AbortController()
  private readonly killing = new AbortController()
  private write: ((text: string | Uint8Array) => void) | null = null
  private logFd = -1
  /** Null until the node has started, and after its end. */
  private node: Node | null = null
  private control: SharedControl | null = null
  private port: ControlPort | null = null
  private isPoweredOff = false
  private hasCrashed = false

  constructor(plan: SharedNodePlan, host: IncarnationHost) {
    this.host = host
    this.memory = new NodeMemory(host.shim, host.slabs)
    this.scope = codeOwners.run(this, () => new AsyncResource('PutnextNode'))
    this.machine = new SharedMachine(host.shim, this.memory, plan.namespace, () => host.count(), this.scope)
    this.ended = this.asOwner(() => this.run(plan))
  }

  private asOwner<Result>(act: () => Result): Result {
    return this.scope.runInAsyncScope(act)
  }

  /** Null unless the node runs. */
  get load(): LoadedNode | null {
    const { node, machine } = this
    return node && { runtime: node.runtime, isPaused: machine.isPaused, devices: devicesOf(node) }
  }

  /** Adds text to the node's log, unless the node is dead. */
  log(text: string): void {
    this.print(`${text}\n`)
  }

  print(text: string | Uint8Array): boolean {
    if (this.killing.signal.aborted || this.write === null) return false
    this.write(text)
    return true
  }

  crash(error: unknown): void {
    if (this.hasCrashed || !this.print(`putnext: an uncaught error ended the node: ${formatTrace(error)}\n`))
      return
    this.hasCrashed = true
    this.ending.abort()
  }

  end(mode: SharedEnd): void {
    this.ending.abort()
    if (mode === 'stop') return this.resume()
    if (this.killing.signal.aborted) return
    this.isPoweredOff = mode === 'power-off'
    this.killing.abort()
    this.asOwner(() => this.die())
  }

  /** A stop for a node whose namespace is about to be removed. */
  endWithNamespace(): void {
    // The kernel waits for each device that it removes. With their namespaces, they go all at once.
    for (const { kind, gone, device } of this.node === null ? [] : devicesOf(this.node))
      if (kind !== 'ethernet' && !gone) this.host.shim.tunPersist(device.fd, 1)
    this.end('stop')
  }

  pause(): void {
    if (this.killing.signal.aborted) return
    this.machine.pause()
    this.control?.syncPause()
  }

  resume(): void {
    this.asOwner(() => {
      this.machine.resume()
      this.control?.syncPause()
    })
  }

  private async run(plan: SharedNodePlan): Promise<string> {
    let isClean = false
    try {
      this.logFd = openSync(plan.log, 'a', 0o600)
      this.write = fileLog(this.logFd)
      await this.host.turnToStart()
      if (!this.ending.signal.aborted) await this.start(plan)
      await anyAborted(this.ending.signal)
      isClean = await Promise.race([this.stop(), anyAborted(this.killing.signal).then(() => false)])
    } catch (error) {
      const { message, hint } = error as Error & { hint?: string }
      const text = `putnext: ${message}${hint === undefined ? '' : `\n  hint: ${hint}`}`
      if (this.write === null) process.stderr.write(`${text}\n`)
      this.log(text)
    }
    await this.release()
    return this.killing.signal.aborted ? KILLED : `exit code ${isClean && !this.hasCrashed ? 0 : 1}`
  }

  private async start({ file, namespace, hosts }: SharedNodePlan): Promise<void> {
    const { host: home, machine } = this
    const config = await home.configs.read(file, namespace, hosts)
    const path = config.control === false ? null : (config.control ?? controlSocketPath(config.name))
    if (path !== null) await assertFree(path)
    const events = new EventLog()
    events.listen(({ time, level, name, text }) => {
      const line = `${time} ${level} ${name}: ${text}`
      // The kill itself may fail to get a guard, and the peers then see a power-off.
      if (name === 'node.no-guard') this.write?.(`${line}\n`)
      else this.log(line)
    })
    const arena = new Arena({ memory: this.memory.allocate(config.arena.size & ~63) })
    const watchEarly = await earlyWatcher(path)
    const onCreated: CreationListener = created => {
      this.identity = { name: config.name, runtime: created.runtime }
      return watchEarly(created)
    }
    const node = await Node.open(this.host.configs.features, config, {
      machine,
      arena,
      events,
      directory: dirname(file),
      onCreated,
    })
    this.node = node
    home.onStarted()
    if (this.killing.signal.aborted) return this.die()
    const gate = new SharedControl(
      config.name,
      machine,
      changed => home.configs.check(changed, namespace),
      home.sharesModules,
    )
    gate.onRequest = home.onRequest
    this.control = gate
    if (path !== null)
      this.port = await ControlPort.open(node, { path, gate, onShutdown: () => this.ending.abort() })
    const ipc = node.ipc === null ? '' : `, IPC port ${node.ipc.path}`
    this.log(`ready: ${node.name}${path === null ? '' : `, control port ${path}`}${ipc}`)
  }

  /** @returns whether the node has freed all its memory */
  private async stop(): Promise<boolean> {
    const { node } = this
    if (node === null) return true
    this.machine.closeInBackground()
    const report = await node.close()
    this.log(`${node.name} ended: ${report.arenaWhole ? 'the arena is whole' : formatLeak(report)}`)
    return report.arenaWhole
  }

  /** Cuts the node off at once. The links go before a pause ends, so that no waiting packet leaves. */
  private die(): void {
    const { node, machine } = this
    machine.closeInBackground()
    this.control?.destroyAll()
    void this.port?.close()
    // `kill` would let an orderly close go on.
    if (this.isPoweredOff) for (const name of [...(node?.links.keys() ?? [])]) node!.removeLink(name)
    void (this.isPoweredOff ? node?.kill() : node?.abandon())
    machine.resume()
  }

  private async release(): Promise<void> {
    const { node, machine } = this
    try {
      await node?.close()
    } catch (error) {
      this.log(`putnext: ${(error as Error).message}`)
    }
    await machine.closed()
    if (this.killing.signal.aborted) this.control?.destroyAll()
    // Close the socket last: a client that sees it disappear knows that the node has ended.
    await this.port?.close()
    await setImmediate()
    this.memory.free()
    if (this.logFd >= 0) closeSync(this.logFd)
    const { name = '', runtime } = this.identity ?? {}
    this.identity = runtime && hasLoadedModules(runtime) ? { name, runtime: null } : null
    this.node = this.port = this.control = this.write = null
  }
}

const devicesOf = ({ links }: Node): Tun[] =>
  [...links.values()].flatMap(({ stream: { driverState } }) =>
    driverState instanceof Tun ? driverState : [],
  )
