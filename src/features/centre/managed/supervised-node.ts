/**
 * A managed node that runs in its supervisor's process, also with packages: that of a `World` or an in-process lab.
 * An endless loop in it stops the whole lab. In a `World`, `kill` and `losePower` end the supervisor too, but `crash`
 * does not.
 */
import type { LifeListener, Supervisor, SupervisorContext } from '../../../lab/lab-feature.ts'
import type { CloseReport, Node } from '../../../node/node.ts'
import { anyAborted } from '../../../stack/base/delay.ts'
import type { DiskImages } from './disk-images.ts'
import type { ManagedOptions } from './image.ts'
import {
  incarnationArguments,
  NodeSupervisor,
  type NodeSupervisorOptions,
  type RunControl,
} from './keeper.ts'

export class SupervisedNode implements Supervisor {
  /** Null between two incarnations. */
  node: Node | null = null
  /** The first incarnation that starts. */
  readonly first: Promise<Node>
  /** Resolves when no incarnation is in the middle of its start. */
  private starting: Promise<unknown> = Promise.resolve()
  private readonly context: SupervisorContext
  private readonly ending = new AbortController()
  private readonly done: Promise<void>
  private onFirst: (node: Node) => void = () => {}
  /** Ends the current incarnation at once. */
  private endAbruptly: (reason: Error) => Promise<void> = async () => {}

  constructor(context: SupervisorContext) {
    this.context = context
    const live: NodeSupervisorOptions['live'] = (images, control) => this.runIncarnation(images, control)
    this.done = new NodeSupervisor({ ...context, live }, this.ending.signal).run()
    this.first = new Promise((resolve, reject) => {
      this.onFirst = resolve
      this.done.then(() => reject(this.ending.signal.reason), reject)
    })
  }

  private async runIncarnation(images: DiskImages, control: RunControl): Promise<void> {
    const { context } = this
    const begin = async (): Promise<Node> => {
      const { config, keeper } = await incarnationArguments(context.features, context.config, images, control)
      const options: ManagedOptions = { keeper, events: context.events, signal: control.stop }
      return context.start(config, options)
    }
    const start = context.machine.still?.(begin) ?? begin()
    this.starting = start.catch(() => {})
    const node = await start
    let detach: Awaited<ReturnType<LifeListener>>
    let closing: Promise<void> | null = null
    const report = (closed: CloseReport): void => context.onEnded(node, closed)
    const release = async (): Promise<void> => {
      const pending = detach
      detach = undefined
      await pending?.()
    }
    await new Promise<void>((resolve, reject) => {
      let hasEnded = false
      const endAbruptly = async (reason: Error): Promise<void> => {
        if (hasEnded) return
        hasEnded = true
        this.node = null
        // An orderly end may wait for ever. Free the wires for the next incarnation, and leave it behind.
        if (closing !== null) for (const name of [...node.links.keys()]) node.removeLink(name)
        else report(await node.kill())
        await release()
        reject(reason)
      }
      const runInOrder = async (): Promise<void> => {
        detach = await context.onIncarnation?.(node)
        control.started()
        this.onFirst(node)
        await anyAborted(control.stop)
        await release()
        if (hasEnded) return
        this.node = null
        closing = node.close().then(report)
        await closing
        hasEnded = true
        resolve()
      }
      this.node = node
      this.endAbruptly = endAbruptly
      void anyAborted(control.kill).then(() => endAbruptly(new Error('the node did not end in time')))
      runInOrder().catch(endAbruptly)
    })
  }

  /** Ends the node in order, and its supervisor. */
  stop(): Promise<void> {
    this.ending.abort()
    return this.done
  }

  /** Ends the node and its supervisor at once. It does not wait for the supervisor, whose disk may be gone. */
  async kill(): Promise<void> {
    if (this.node === null) await this.starting
    const ended = this.endAbruptly(new Error('the node was killed'))
    this.ending.abort()
    await ended
  }

  /** Ends the node as a crash does. The supervisor stays. */
  crash(reason: string): Promise<void> {
    return this.endAbruptly(new Error(reason))
  }
}
