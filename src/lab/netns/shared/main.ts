/** A shared process of a lab. It carries out the orders that the lab's journal has for it; see orders.ts. */

import type { Features } from '../../../node/features.ts'
import { type SharedIncarnation, SharedNodes } from '../../../node/process/shared-nodes.ts'
import { netnsPath } from '../../../stack/host/namespace.ts'
import { recordEnd } from '../../../stack/host/process/process-end.ts'
import { type JournalEntry, LabJournal, type LifecycleState } from '../../state/journal.ts'
import { JournalTail } from '../../state/journal-tail.ts'
import type { LabDirectory } from '../../state/lab-directory.ts'
import { namespaceName } from '../../topology/topology.ts'
import { ORDER_SIGNAL } from './orders.ts'

/** Interval of checks for a lab that is gone, and for the order of a command that died before its signal, in ms. */
const CHECK_MS = 1_000

type OrderEntry = Extract<JournalEntry, { kind: 'order' }>

export class SharedProcess {
  private readonly directory: LabDirectory
  private readonly name: string
  private readonly namespaces: string
  private readonly orders: JournalTail
  private readonly replies: LabJournal
  private readonly nodes: SharedNodes
  /** The incarnations that have not ended, by id. */
  private readonly incarnations = new Map<string, SharedIncarnation>()
  private isClosing = false
  private isLabEnding = false

  /**
   * @param namespaces - the folder of the lab's network namespaces
   * @param offset - the journal's size before this process was started, in bytes
   */
  constructor(
    features: Features,
    directory: LabDirectory,
    name: string,
    namespaces: string,
    offset: number,
    sharesModules: boolean,
  ) {
    this.nodes = new SharedNodes(features, sharesModules)
    this.directory = directory
    this.name = name
    this.namespaces = namespaces
    this.orders = new JournalTail(directory.journal, offset)
    this.replies = new LabJournal(directory.journal)
  }

  /** Runs until a signal ends the process, or the lab's journal is gone. */
  start(): void {
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => void this.close())
    process.on(ORDER_SIGNAL, () => this.readOrders())
    setInterval(() => (this.orders.isRemoved ? void this.close() : this.readOrders()), CHECK_MS)
    this.readOrders()
  }

  private async close(): Promise<void> {
    // As in a node's own process, a second signal ends it at once.
    if (this.isClosing) process.exit(1)
    this.readOrders()
    this.isClosing = true
    await this.nodes.close(this.isLabEnding)
    process.exit()
  }

  private readOrders(): void {
    for (const entry of this.isClosing ? [] : this.orders.read()) {
      // After an interrupted removal, the lab may be used again.
      if (entry.kind === 'removing' || entry.kind === 'order') this.isLabEnding = entry.kind === 'removing'
      if (entry.kind === 'order' && entry.to === this.name) this.execute(entry)
    }
  }

  private execute(order: OrderEntry): void {
    const { action } = order
    const incarnation = this.incarnations.get(order.life)
    if (action === 'start') this.startIncarnation(order)
    else if (incarnation === undefined) this.reply(order, 'ended')
    else if (action === 'pause') {
      incarnation.pause()
      this.reply(order, 'paused')
    } else if (action === 'continue') {
      incarnation.resume()
      this.reply(order, 'running')
    } else incarnation.end(action)
  }

  private startIncarnation(order: OrderEntry): void {
    const { directory } = this
    const log = directory.log(order.node)
    const namespace = netnsPath(namespaceName(directory.lab, order.node), this.namespaces)
    const file = directory.nodeFile(order.node)
    const incarnation = this.nodes.start({ file, log, namespace, hosts: directory.sharedHosts })
    this.incarnations.set(order.life, incarnation)
    void incarnation.ended.then(end => {
      this.incarnations.delete(order.life)
      // The end of the whole process is recorded by its shell.
      if (this.isClosing) return
      recordEnd(log, end)
      this.reply(order, 'ended')
    })
  }

  private reply({ node, life }: OrderEntry, state: LifecycleState): void {
    this.replies.write({ kind: 'life', node, life, state })
  }
}
