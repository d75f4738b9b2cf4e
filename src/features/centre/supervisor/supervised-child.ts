/** `putnext node run` as the child of a supervisor: one incarnation of a node with packages. */

import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { constants } from 'node:os'
import { dirname } from 'node:path'
import { SUPERVISOR_VARIABLE } from '../../../node/node-feature.ts'
import type { NodeHost } from '../../../node/node-host.ts'
import {
  type IncarnationOutcome,
  type IncarnationProcess,
  type NodePlan,
  runIncarnation,
} from '../../../node/process/incarnation.ts'
import { forwardConnection, listPublished, PUBLISHED_CONNECTIONS_MAX } from '../../../node/process/publish.ts'
import { resetSocket } from '../../../stack/base/reset-socket.ts'
import { tryShim } from '../../../stack/host/shim.ts'
import { HostDisk } from '../../../stack/machine/disk.ts'
import type { Crash } from '../managed/image.ts'
import { incarnationArguments, openImages, trialOf } from '../managed/keeper.ts'
import {
  type ChildMessage,
  HEARTBEAT_MS,
  hasCaughtUp,
  type SupervisorMessage,
} from './supervisor-messages.ts'

/** Exit code of a child whose supervisor is gone. */
const EXIT_ORPHANED = 1

const send = (message: ChildMessage): Promise<unknown> =>
  new Promise(resolve => void process.send!(message, undefined, {}, resolve))

class SupervisedChild {
  /** The node's own file. */
  text = ''
  private readonly stop = new AbortController()
  private node: NodeHost | null = null
  private connections = 0
  private published: readonly AddressInfo[] = []
  private crashes: readonly Crash[] | undefined

  receive(message: SupervisorMessage, socket?: Socket): void {
    if (message.putnext === 'file') {
      this.text = message.text
      this.crashes = message.crashes
      this.published = message.published ?? []
    } else if (message.putnext === 'stop') this.stop.abort()
    else if (message.putnext === 'connection' && socket !== undefined)
      this.forward(socket, message.port, message.stranger)
  }

  private forward(socket: Socket, port: number, externalAddress: string | undefined): void {
    if (this.connections >= PUBLISHED_CONNECTIONS_MAX) return resetSocket(socket)
    this.connections++
    socket.once('close', () => this.connections--)
    forwardConnection(socket, this.node, port, externalAddress)
  }

  async run(plan: NodePlan, { signal }: IncarnationProcess): Promise<IncarnationOutcome> {
    try {
      const images = await openImages(plan.config, dirname(plan.file), new HostDisk(null))
      images.onChange = () => void send({ putnext: 'trial', id: trialOf(images) })
      const outcome = await runIncarnation(plan, {
        signal: AbortSignal.any([signal, this.stop.signal]),
        ...(await incarnationArguments(
          plan.features,
          plan.config,
          images,
          {
            restart: reason => void send({ putnext: 'restart', reason }),
            crashes: this.crashes,
            memoryBytes: process.memoryUsage.rss,
          },
          file => void send({ putnext: 'own', file }),
        )),
        onStarted: () => void send({ putnext: 'started' }),
        onReady: node => {
          if (!hasCaughtUp(node)) return
          this.node = node
          for (const endpoint of this.published) listPublished(node, endpoint)
          void send({ putnext: 'ready', ipc: node.ipc?.path ?? null })
        },
        onEnding: () => {
          this.node = null
        },
      })
      await images.close()
      await send({ putnext: 'ended', outcome })
      return outcome
    } catch (error) {
      await send({ putnext: 'failed', reason: error instanceof Error ? error.message : String(error) })
      throw error
    }
  }
}

/** Ties this process to its supervisor, before any package's code runs. @returns null if no supervisor started it */
export async function joinSupervisor(): Promise<SupervisedChild | null> {
  // Programs that the node starts are not the supervisor's children.
  delete process.env[SUPERVISOR_VARIABLE]
  if (process.send === undefined) return null
  // The kernel's signal also ends an endless loop. The channel covers a supervisor that died before this call.
  tryShim()?.parentDeathSignal(constants.signals.SIGKILL)
  if (!process.connected) process.exit(EXIT_ORPHANED)
  process.once('disconnect', () => process.exit(EXIT_ORPHANED))
  const child = new SupervisedChild()
  process.on('message', (message, socket) => child.receive(message as SupervisorMessage, socket as Socket))
  await once(process, 'message')
  setInterval(() => void send({ putnext: 'beat' }), HEARTBEAT_MS).unref()
  return child
}
