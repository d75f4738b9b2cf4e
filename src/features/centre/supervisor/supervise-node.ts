/**
 * `putnext node run` as the supervisor of a managed node. A node with packages runs in a child process, where neither
 * its crash nor an endless loop can take the supervisor along.
 * A child counts as hung after `hangMs` without a heartbeat, but gets at least 60 s while it starts. It is killed if it
 * does not stop within 30 s for a restart.
 */

import { spawn } from 'node:child_process'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { dirname, join } from 'node:path'
import { ownFileOf, withOwnFile } from '../../../node/config/semantic-checks.ts'
import { SUPERVISOR_VARIABLE } from '../../../node/node-feature.ts'
import {
  type IncarnationOutcome,
  type IncarnationProcess,
  type NodePlan,
  type RunNode,
  runIncarnation,
} from '../../../node/process/incarnation.ts'
import {
  forwardConnection,
  listPublished,
  PUBLISHED_CONNECTIONS_MAX,
  untrustedAddress,
} from '../../../node/process/publish.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { resetSocket } from '../../../stack/base/reset-socket.ts'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import { withholdDescriptors } from '../../../stack/host/process/processes.ts'
import { HostMachine } from '../../../stack/machine/host.ts'
import type { ProductConfig } from '../../shared/product-types.ts'
import type { DiskImages } from '../managed/disk-images.ts'
import { imagesFolder, incarnationArguments, NodeSupervisor, type RunControl } from '../managed/keeper.ts'
import {
  type ChildMessage,
  HEARTBEAT_MS,
  hasCaughtUp,
  type SupervisorMessage,
} from './supervisor-messages.ts'
import { unpackPutnext } from './unpack-putnext.ts'

/** Shortest time that a child gets to start its node, in ms. Loading code on a busy machine delays heartbeats. */
const START_MS = 60_000

type Forward = (socket: Socket, port: number, stranger: string | undefined) => void

/** @throws StackError if the node cannot start at all */
export const superviseNode: RunNode = (plan, own) => new NodeProcessSupervisor(plan, own).run()

class NodeProcessSupervisor {
  private readonly own: IncarnationProcess
  private readonly plan: NodePlan
  private readonly folder: string
  /** Null once the first incarnation was ready. */
  private onFirstReady: ((ipc: string | null) => void) | null
  /** Passes a connection of a published port to the current incarnation; null between incarnations. */
  private forward: Forward | null = null
  private published: readonly AddressInfo[] = []
  private outcome: IncarnationOutcome
  /** Ends the supervisor with an error that no image has caused. */
  private readonly fatal = new AbortController()

  constructor(plan: NodePlan, own: IncarnationProcess) {
    this.own = own
    this.plan = plan
    this.folder = imagesFolder(plan.config, dirname(plan.file))
    this.onFirstReady = own.onReady
    this.outcome = { name: plan.config.name, uptimeSeconds: 0, arenaWhole: true, fault: null, leak: '' }
  }

  async run(): Promise<IncarnationOutcome> {
    const { config, events, file, published } = this.plan
    const machine = new HostMachine()
    const { disk } = machine.beginLife()
    await disk.makeFolder(this.folder)
    const lock = await disk.lock(join(this.folder, 'lock'))
    // The supervisor accepts, since an incarnation that closed an inherited socket would close it for the next too.
    const servers = published.map(({ fd, to, lookup }) => {
      const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, socket =>
        this.forward === null
          ? resetSocket(socket)
          : this.forward(socket, to, untrustedAddress(socket, lookup)),
      )
      server.maxConnections = PUBLISHED_CONNECTIONS_MAX
      return server.listen({ fd })
    })
    this.published = servers.flatMap(server => (server.address() as AddressInfo | null) ?? [])
    const live = (images: DiskImages, control: RunControl): Promise<void> =>
      this.runIncarnation(images, control)
    const signal = AbortSignal.any([this.own.signal, this.fatal.signal])
    try {
      await new NodeSupervisor(
        { machine, disk, events, config, directory: dirname(file), live },
        signal,
      ).run()
    } finally {
      for (const server of servers) server.close()
      await lock.release()
    }
    this.fatal.signal.throwIfAborted()
    return this.outcome
  }

  private async runIncarnation(images: DiskImages, control: RunControl): Promise<void> {
    const unpacked = await unpackPutnext(images, join(this.folder, 'putnext'))
    control.stop.throwIfAborted()
    this.outcome = images.current?.packages.length
      ? await this.runInChild(unpacked ?? `${PACKAGE_ROOT}dist/cli/main.js`, control)
      : await runIncarnation(this.plan, {
          signal: control.stop,
          ...(await incarnationArguments(this.plan.features, this.plan.config, images, {
            ...control,
            memoryBytes: process.memoryUsage.rss,
          })),
          onStarted: control.started,
          onReady: node => {
            if (!hasCaughtUp(node)) return
            for (const endpoint of this.published) listPublished(node, endpoint)
            this.ready(node.ipc?.path ?? null, (socket, port, externalAddress) =>
              forwardConnection(socket, node, port, externalAddress),
            )
          },
          onEnding: () => {
            this.forward = null
          },
        })
    const { fault } = this.outcome
    if (fault !== null) throw new StackError('ERR_HOST', `the node crashed: ${fault.split('\n', 2).join('')}`)
  }

  private ready(ipc: string | null, forward: Forward): void {
    this.forward = forward
    try {
      this.onFirstReady?.(ipc)
    } catch (error) {
      this.fatal.abort(error)
    }
    this.onFirstReady = null
  }

  private childArguments(): string[] {
    const { file, control } = this.plan
    return [
      ...(control === null ? [] : [`--control=${control}`]),
      ...this.own.outputFlags,
      file.startsWith('-') ? `./${file}` : file,
    ]
  }

  private runInChild(program: string, control: RunControl): Promise<IncarnationOutcome> {
    const { env, outputFlags } = this.own
    const { hangMs } = (this.plan.config as ProductConfig).centre!
    withholdDescriptors()
    const child = spawn(
      process.execPath,
      [...process.execArgv, program, 'node', 'run', ...this.childArguments()],
      {
        // In a session of its own, the child gets Ctrl-C only through the supervisor.
        detached: true,
        env: { ...env, [SUPERVISOR_VARIABLE]: String(process.pid) },
        // With --json, stdout has one document: the supervisor's.
        stdio: ['ignore', outputFlags.includes('--json') ? 'ignore' : 'inherit', 'inherit', 'ipc'],
      },
    )
    // Node never closes the sockets that still wait for a child that has died, so keep them until they are sent.
    const unsent = new Set<Socket>()
    const send = (message: SupervisorMessage, socket?: Socket): void => {
      if (socket !== undefined) unsent.add(socket)
      child.send?.(message, socket, { keepOpen: true }, () => {
        if (socket !== undefined && unsent.delete(socket)) socket.destroy()
      })
    }
    let outcome: IncarnationOutcome | null = null
    let failure: string | null = null
    let limitMs = Math.max(START_MS, hangMs)
    let sinceHeartbeatMs = 0
    const kill = (reason: string): void => {
      failure ??= reason
      child.kill('SIGKILL')
    }
    // Count ticks and not time: a pause of the whole machine is not the child's fault.
    const watchdog = setInterval(() => {
      sinceHeartbeatMs += HEARTBEAT_MS
      if (sinceHeartbeatMs > limitMs) kill(`the node hung: it sent no heartbeat for ${limitMs / 1_000} s`)
    }, HEARTBEAT_MS)
    child.on('message', (message: ChildMessage | null) => {
      sinceHeartbeatMs = 0
      if (message?.putnext === 'trial') control.onTrial(message.id)
      else if (message?.putnext === 'own') withOwnFile(this.plan.config, message.file)
      else if (message?.putnext === 'restart') control.restart(message.reason)
      else if (message?.putnext === 'ended') outcome = message.outcome
      else if (message?.putnext === 'failed') failure ??= `the node did not start: ${message.reason}`
      else if (message?.putnext === 'started') {
        limitMs = hangMs
        control.started()
      } else if (message?.putnext === 'ready') {
        this.ready(message.ipc, (socket, port, externalAddress) =>
          send({ putnext: 'connection', port, stranger: externalAddress }, socket),
        )
      }
    })
    send({
      putnext: 'file',
      text: `${JSON.stringify(ownFileOf(this.plan.config), null, 2)}\n`,
      crashes: control.crashes,
      published: this.published,
    })
    control.stop.addEventListener('abort', () => send({ putnext: 'stop' }))
    control.kill.addEventListener('abort', () => kill('the node did not end in time'))
    return new Promise((resolve, reject) => {
      const end = (exitReason: string): void => {
        clearInterval(watchdog)
        for (const socket of unsent) resetSocket(socket)
        this.forward = null
        if (outcome !== null) resolve(outcome)
        else reject(new StackError('ERR_HOST', failure ?? `the node crashed with ${exitReason}`))
      }
      child.on('error', error => end(error.message))
      child.on('close', (code, signal) => end(signal === null ? `exit code ${code}` : `signal ${signal}`))
    })
  }
}
