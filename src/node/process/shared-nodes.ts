/**
 * Runs many nodes in this process. Each has its own network namespace, packet memory, log and control port.
 * docs/internals/nodes-and-labs.md describes what they share.
 */
import { writeSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { StackError } from '../../stack/base/errors.ts'
import { UncaughtListener } from '../../stack/host/process/uncaught.ts'
import { loadShim, type Shim, shimHint } from '../../stack/host/shim.ts'
import { HostMachine } from '../../stack/machine/host.ts'
import { refuseCapturePipes } from '../../stack/module/capture/capture-file.ts'
import type { Features } from '../features.ts'
import { tuneCompiler } from '../loop/tune-v8.ts'
import { codeOwners } from '../modules/code-owner.ts'
import { blameOwner, trackOwners } from './shared-code.ts'
import { SharedConfigs } from './shared-config.ts'
import {
  type IncarnationHost,
  NodeInProcess,
  type SharedIncarnation,
  type SharedNodePlan,
} from './shared-incarnation.ts'
import { LOAD_CHECK_MS, SharedLoad } from './shared-load.ts'
import { SharedSlabs } from './shared-slabs.ts'

export type { SharedIncarnation, SharedNodePlan }

/** An error that nothing catches ends the process, from the constructor until {@link close}, unless it is a module's. */
export class SharedNodes {
  private readonly incarnations = new Set<NodeInProcess>()
  private readonly host: IncarnationHost
  private readonly load: SharedLoad
  private readonly faults = new UncaughtListener(blameOwner)
  /** Also keeps the process alive; null without nodes. */
  private timer: NodeJS.Timeout | null = null
  private lastTurn: Promise<void> = Promise.resolve()

  /**
   * @param sharesModules - the nodes may load any file of a user, and not only those that say `'use shared'`
   * @throws StackError `ERR_SHIM_MISSING`
   */
  constructor(features: Features, sharesModules = false) {
    const shim = loadShim()
    // A clone's own build comes before the prebuilt addon.
    if ((shim as Partial<Shim>).memoryReplace === undefined)
      throw new StackError('ERR_SHIM_MISSING', 'the native addon is too old for shared processes', {
        hint: `remove build/putnext.node, or ${shimHint()}`,
      })
    refuseCapturePipes()
    trackOwners(line => this.logToAll(line))
    this.load = new SharedLoad(new HostMachine(shim))
    this.faults.onUnknown = error => this.fail(error)
    this.host = {
      shim,
      configs: new SharedConfigs(features, sharesModules),
      sharesModules,
      slabs: new SharedSlabs(shim),
      count: () => this.incarnations.size,
      turnToStart: () => this.turnToStart(),
      onRequest: () => this.load.noteRequest(),
      onStarted: () => {
        this.load.noteStart()
        tuneCompiler()
      },
    }
  }

  /** Starts a node. A failure goes to its log, and ends its incarnation. */
  start(node: SharedNodePlan): SharedIncarnation {
    const incarnation = new NodeInProcess(node, this.host)
    this.incarnations.add(incarnation)
    this.timer ??= setInterval(() => this.checkLoad(), LOAD_CHECK_MS)
    void incarnation.ended.then(() => {
      this.incarnations.delete(incarnation)
      if (this.incarnations.size > 0) return
      clearInterval(this.timer!)
      this.timer = null
    })
    return incarnation
  }

  /**
   * Ends all nodes in order.
   * @param keepDevices - faster, but only right if the namespaces are removed afterwards
   */
  async close(keepDevices = false): Promise<void> {
    const incarnations = [...this.incarnations]
    for (const incarnation of incarnations)
      if (keepDevices) incarnation.endWithNamespace()
      else incarnation.end('stop')
    await Promise.all(incarnations.map(({ ended }) => ended))
    this.faults.detach()
  }

  /** One node starts in each turn of the event loop, so that the running ones are served in between. */
  private turnToStart(): Promise<void> {
    this.lastTurn = this.lastTurn.then(() => setImmediate()).then(() => this.load.noteStart())
    return this.lastTurn
  }

  private checkLoad(): void {
    this.load.check(() => [...this.incarnations].flatMap(({ load }) => load ?? []))
  }

  private logToAll(line: string): void {
    for (const incarnation of this.incarnations) incarnation.log(line)
  }

  /** The error may have left variables of the process in any state, so no node can go on. */
  private fail(error: unknown): never {
    const cause = String((error as Error | null)?.stack ?? error)
    const text = `putnext: an uncaught error ended the shared process, and so all its nodes: ${cause}`
    this.logToAll(text)
    writeSync(process.stderr.fd, `${text}\n`)
    return codeOwners.run(undefined, () => process.exit(1))
  }
}
