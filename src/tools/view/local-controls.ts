/** The controls of a lab that runs in this process. */

import { faultWarnings } from '../../lab/file/events/fault-warnings.ts'
import type { InprocLab } from '../../lab/inproc/inproc-lab.ts'
import type { LiveLab } from '../../lab/inproc/lab-port.ts'
import { readFault } from '../../lab/kinds/read-fault.ts'
import type { LabCapabilities } from '../../lab/topology/mode.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { actionsOf, checkLabEvent, refusePace } from './abilities.ts'
import { captureOn, plumbOn } from './service/page-plumbing.ts'
import type { LabControls, PageJoint, PlumbingChange } from './service/page-source.ts'

export class LocalControls implements LabControls {
  private readonly features: Features
  private readonly capabilities: LabCapabilities
  private firstPace: number | null
  private running: { readonly live: LiveLab; readonly nodes: InprocLab } | null = null
  private readonly attachment = Promise.withResolvers<void>()
  /** Resolves when the lab is up. */
  readonly attached: Promise<void> = this.attachment.promise

  /** @param pace - null for a lab in real time */
  constructor(features: Features, capabilities: LabCapabilities, pace: number | null) {
    this.features = features
    this.capabilities = capabilities
    this.firstPace = pace
  }

  /** Call it when the lab is up. */
  attach(live: LiveLab, nodes: InprocLab): void {
    this.running = { live, nodes }
    this.attachment.resolve()
  }

  private get lab(): NonNullable<typeof this.running> {
    if (this.running !== null) return this.running
    throw new StackError('ERR_BUSY', 'the lab is still starting', { hint: 'try again in a moment' })
  }

  get pace(): number | null {
    return this.running?.live.pace ?? this.firstPace
  }

  abilities(): ReturnType<LabControls['abilities']> {
    return { actions: actionsOf(this.features, this.capabilities), canPlumb: true, pace: this.pace }
  }

  async happen(what: string): Promise<string[]> {
    checkLabEvent(this.features, this.capabilities, what)
    const { live } = this.lab
    const { event, text } = readFault(this.features, what, live.topology)
    await live.happen(text)
    live.watch.report()
    return faultWarnings(live.topology, event, live.faultState())
  }

  setPace(secondsPerSecond: number): void {
    if (this.pace === null) refusePace()
    if (this.running === null) this.firstPace = secondsPerSecond
    else this.running.live.pace = secondsPerSecond
  }

  lookAtPlumbing(node: string): void {
    this.running?.live.watch.inspectPlumbing(node)
  }

  async plumb(change: PlumbingChange): Promise<string[]> {
    const warnings = await plumbOn(this.lab.nodes.node(change.at.node), change)
    this.lookAtPlumbing(change.at.node)
    return warnings
  }

  capture(at: PageJoint, signal: AbortSignal): AsyncIterable<Uint8Array> {
    return captureOn(this.lab.nodes.node(at.node), at, signal)
  }
}
