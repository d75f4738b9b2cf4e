/** The controls of a lab that runs in this process. */
import { Readable } from 'node:stream'
import { StackError } from '../base/errors.ts'
import type { InprocLab } from '../lab/inproc-lab.ts'
import type { LiveLab } from '../lab/lab-port.ts'
import type { LabMode } from '../lab/topology.ts'
import { Captures } from '../node/captures.ts'
import { changePlumbing } from '../node/control-plumbing.ts'
import type { Node } from '../node/node.ts'
import type { Joint, LabControls } from '../service/view/shown.ts'
import { ACTIONS_OF, checkHappening, plumbingRequestOf, refusePace } from './abilities.ts'

/** Most bytes of a capture that wait for a slow reader; then the capture ends. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024

export class OwnControls implements LabControls {
  private readonly mode: LabMode
  private firstPace: number | null
  private running: { readonly live: LiveLab; readonly nodes: InprocLab } | null = null

  /** @param pace - null for a lab in real time */
  constructor(mode: LabMode, pace: number | null) {
    this.mode = mode
    this.firstPace = pace
  }

  /** Call it when the lab is up. */
  attach(live: LiveLab, nodes: InprocLab): void {
    this.running = { live, nodes }
  }

  private get lab(): NonNullable<typeof this.running> {
    if (this.running !== null) return this.running
    throw new StackError('ERR_BUSY', 'the lab is still starting', { hint: 'try again in a moment' })
  }

  get pace(): number | null {
    return this.running?.live.pace ?? this.firstPace
  }

  abilities(): ReturnType<LabControls['abilities']> {
    return { actions: ACTIONS_OF[this.mode], canPlumb: true, pace: this.pace }
  }

  async happen(what: string): Promise<void> {
    checkHappening(this.mode, what)
    const { live } = this.lab
    await live.happen(what)
    live.watch.report()
  }

  setPace(secondsPerSecond: number): void {
    if (this.pace === null) refusePace()
    if (this.running === null) this.firstPace = secondsPerSecond
    else this.running.live.pace = secondsPerSecond
  }

  lookAtPlumbing(node: string): void {
    this.running?.live.watch.lookAtPlumbing(node)
  }

  async plumb(change: Parameters<LabControls['plumb']>[0]): Promise<void> {
    await changePlumbing(this.lab.nodes.node(change.at.node), plumbingRequestOf(change))
    this.lookAtPlumbing(change.at.node)
  }

  capture(at: Joint, signal: AbortSignal): AsyncIterable<Uint8Array> {
    return captureOn(this.lab.nodes.node(at.node), at, signal)
  }
}

async function* captureOn(
  node: Node,
  { stream, module }: Joint,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const chunks = new Readable({ read() {} })
  const write = (bytes: Uint8Array): void => {
    chunks.push(Buffer.from(bytes))
    // The module is writing, so it may be removed only later.
    if (chunks.readableLength > WAITING_BYTES_MAX) setImmediate(() => end())
  }
  const sink = { startedAtUs: node.runtime.wallMs() * 1_000, write }
  const { done, end } = await new Captures(node).start({ stream, module }, sink)
  void done.then(() => chunks.push(null))
  signal.addEventListener('abort', end, { once: true })
  try {
    if (signal.aborted) end()
    yield* chunks
  } finally {
    signal.removeEventListener('abort', end)
    end()
  }
}
