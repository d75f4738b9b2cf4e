/** The two ends between which a module is tested: each records what reaches it, can be blocked, and can send. */

import { assert } from '../../base/errors.ts'
import { freemsg } from '../../streams/mblk/alloc.ts'
import { type Mblk, toProgram } from '../../streams/mblk/mblk.ts'
import { isHighPriority } from '../../streams/mblk/types.ts'
import { type AnyModule, builtIn, type DriverInfo, type ModuleInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { bcanputnext, getq, putq, type Queue } from '../../streams/queue.ts'
import { Stream } from '../../streams/stream.ts'
import type { TestRuntime } from './runtime.ts'

/** A probe's high-water mark, in bytes. Small, so that a test fills its queue with a few messages. */
export const PROBE_HIWAT = 4_096
/** A probe's low-water mark, in bytes. */
export const PROBE_LOWAT = 1_024

/**
 * A test endpoint above or below the module under test. It collects the messages that reach it, sends messages, and can
 * block to exercise flow control.
 */
export class Probe {
  /** Messages that arrived, in order; owned by the probe until {@link take}. */
  readonly got: Mblk[] = []
  /** While true, ordinary messages wait on the arriving queue. */
  blocked = false
  /** How often the sending queue was back-enabled. */
  backEnabled = 0
  /** Called for each message that arrives, instead of keeping it; consumes it. */
  answer: ((mp: Mblk) => void) | null = null
  /** The probe's queue that receives messages from the module under test; null until it is open. */
  arriving: Queue<Probe> | null = null
  /** The probe's queue that sends towards the module under test; null until it is open. */
  sending: Queue<Probe> | null = null

  /** Sends towards the module under test. @param mp - consumed */
  send(mp: Mblk): void {
    putnext(this.sending!, mp)
  }

  /** Whether there is room for a message of that band. */
  canSend(band = 0): boolean {
    return bcanputnext(this.sending!, band)
  }

  /** Unblocks the probe, so that queued messages arrive. */
  unblock(): void {
    this.blocked = false
    const q = this.arriving!
    if (q.first !== null) q.scheduler.enable(q)
  }

  /** Returns the messages that arrived, and passes their ownership to the caller. */
  take(): Mblk[] {
    return this.got.splice(0)
  }

  /** Frees the messages that arrived and returns their number. */
  discard(): number {
    const count = this.got.length
    for (const mp of this.take()) freemsg(mp)
    return count
  }
}

function arrive(q: Queue<Probe>, mp: Mblk): void {
  const probe = q.state
  if (isHighPriority(mp) || (!probe.blocked && q.first === null)) record(probe, mp)
  else putq(q, mp)
}

function arriveLater(q: Queue<Probe>): void {
  const probe = q.state
  while (!probe.blocked) {
    const mp = getq(q)
    if (mp === null) return
    record(probe, mp)
  }
}

function record(probe: Probe, mp: Mblk): void {
  toProgram(mp)
  if (probe.answer === null) probe.got.push(mp)
  else probe.answer(mp)
}

const arriving = { put: arrive, service: arriveLater }
const sending = {
  put: putnext,
  service: (q: Queue<Probe>) => {
    q.state.backEnabled++
  },
}
const limits = { hiwat: PROBE_HIWAT, lowat: PROBE_LOWAT }

function close(q: Queue<Probe>): void {
  q.state.discard()
}

function topModule(probe: Probe): ModuleInfo<Probe> {
  const open = (q: Queue<Probe>): Probe => {
    probe.arriving = q
    probe.sending = q.other
    return probe
  }
  return builtIn({
    name: 'probe',
    superDatagrams: true,
    ...limits,
    open,
    close,
    read: arriving,
    write: sending,
  })
}

function bottomDriver(probe: Probe): DriverInfo<Probe> {
  const open = (q: Queue<Probe>): Probe => {
    probe.arriving = q.other
    probe.sending = q
    return probe
  }
  return builtIn({ driver: true, name: 'probe-end', ...limits, open, close, read: sending, write: arriving })
}

/** A module between two probes, on a stream of its own. @sealed */
export interface Rig {
  readonly test: TestRuntime
  readonly stream: Stream
  readonly top: Probe
  readonly bottom: Probe
}

/**
 * Opens a stream of two probes without anything between them.
 * @param options - with `isClient: false`, a connection module runs as the server
 */
export function makeRig(test: TestRuntime, options: { readonly isClient?: boolean } = {}): Rig {
  const top = new Probe()
  // The lower probe is the driver's state, from which a connection module reads its role.
  const bottom = Object.assign(new Probe(), { isClient: options.isClient ?? true })
  const stream = Stream.open(test.runtime, bottomDriver(bottom))
  stream.push(topModule(top))
  return { test, stream, top, bottom }
}

/** Puts a module between the probes, below whatever is there already. */
export function insertBetween(rig: Rig, info: AnyModule, options?: unknown): Queue<unknown> {
  const above = rig.stream.instances().at(-1)!.queue
  rig.stream.insert(info, options, above)
  const queue = rig.stream.instances().at(-1)!.queue
  assert(queue.info === info, 'the module is where it was put')
  return queue
}

/** Puts a probe on top of a driver that is to be tested. */
export function pushProbe(stream: Stream): Probe {
  const probe = new Probe()
  stream.push(topModule(probe))
  return probe
}
