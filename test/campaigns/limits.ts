/** Runs a planned lab in virtual time, and judges the explanation of each flow by trying the remedies. */

import { parseLab } from '../../src/entry/lab.ts'
import { outlineOf } from '../../src/lab/inspect/outline.ts'
import type { ConnectionEntry, Outline, RateQueueEntry } from '../../src/node/watch/entries.ts'
import { diagnoseLimit, type TcpLimit } from '../../src/node/watch/tcp-limit.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'
import {
  around,
  CAUSES,
  drawLab,
  labText,
  type PlannedCause,
  type PlannedFlow,
  type PlannedLab,
  ratedLinksOf,
  receiverAddress,
  without,
} from './limits-labs.ts'

/** Flows are measured and explained between these times, in ms. The page judges three seconds too. */
const [FROM_MS, UNTIL_MS] = [1_500, 4_500]
const TICK_MS = 10
/** Least gain of a remedy whose cause is right. */
const GAIN_MIN = 0.2
const ANSWER_BYTES = 16
const BLOCK = Buffer.alloc(64 * 1024)

/** The programs at both ends of a flow. */
class Transfer {
  private readonly plan: PlannedFlow
  private readonly listener: TcpListener
  private sender: TcpConnection | null = null
  private receiver: TcpConnection | null = null
  /** Bytes that the programs may still write and read in this tick. */
  private mayWrite = 0
  private mayRead = 0

  constructor({ world }: Simulation, plan: PlannedFlow) {
    const { id, congestion, sendBytes, receiveBytes, messageBytes } = plan
    const noDelay = messageBytes > 0
    this.plan = plan
    this.listener = TcpListener.open(world.node(`d${id}`).runtime, {
      port: 80,
      settings: { receiveBytes, noDelay },
    })
    this.listener.onConnection = () => {
      this.receiver ??= this.listener.accept()!
      this.receiver.onReadable = () => this.read()
    }
    world.at(world.nowMs + plan.startMs, () => {
      const settings = { congestion, sendBytes, noDelay }
      const sender = TcpConnection.connect(world.node(`s${id}`).runtime, {
        address: receiverAddress(id),
        port: 80,
        settings,
      })
      sender.onConnect = sender.onWritable = () => this.write()
      sender.onReadable = () => {
        while (sender.fill(BLOCK, 0, BLOCK.length) > 0);
        this.write()
      }
      this.sender = sender
    })
  }

  get bytes(): number {
    return this.receiver?.bytesRead ?? 0
  }

  tick(): void {
    this.mayWrite = this.plan.writes || Number.POSITIVE_INFINITY
    this.mayRead = this.plan.reads || Number.POSITIVE_INFINITY
    this.write()
    this.read()
  }

  private write(): void {
    const { sender, plan } = this
    while (sender?.state === 'ESTABLISHED') {
      const answered = Math.floor(sender.bytesRead / ANSWER_BYTES)
      const due = plan.waits ? (answered + 1) * plan.messageBytes - sender.bytesWritten : BLOCK.length
      const size = Math.min(due, this.mayWrite)
      const written = size > 0 ? sender.write(BLOCK.subarray(0, size)) : 0
      if (written === 0) return
      this.mayWrite -= written
    }
  }

  private read(): void {
    const { receiver, plan } = this
    if (receiver === null) return
    for (let size = 1; size > 0 && this.mayRead > 0; this.mayRead -= size)
      size = receiver.fill(BLOCK, 0, Math.min(BLOCK.length, this.mayRead))
    if (plan.messageBytes === 0) return
    const due = Math.floor(receiver.bytesRead / plan.messageBytes) * ANSWER_BYTES - receiver.bytesWritten
    if (due > 0) receiver.write(BLOCK.subarray(0, due))
  }

  close(): void {
    this.sender?.abort()
    this.receiver?.abort()
    this.listener.close()
  }
}

export type Sample = ConnectionEntry | RateQueueEntry

/** @param samples - gets those of the measured time; without it the lab is not watched @returns each flow's bytes */
export async function runLab(lab: PlannedLab, samples?: Sample[]): Promise<number[]> {
  const simulation = await startSimulation(topologyOf(lab), { log: () => {}, isSilent: true })
  const { world } = simulation
  const transfers = lab.flows.map(plan => new Transfer(simulation, plan))
  const hasTicks = lab.flows.some(({ writes, reads }) => writes + reads > 0)
  const run = async (ms: number): Promise<number[]> => {
    const stepMs = hasTicks ? TICK_MS : 10 * TICK_MS
    for (let left = ms; left > 0; left -= stepMs) {
      for (const transfer of transfers) transfer.tick()
      await world.run(stepMs)
    }
    return transfers.map(({ bytes }) => bytes)
  }
  const before = await run(FROM_MS)
  if (samples !== undefined)
    simulation.watch.follow(
      entries => samples.push(...entries.filter(one => one.type === 'connection' || one.type === 'queue')),
      false,
    )
  const after = await run(UNTIL_MS - FROM_MS)
  simulation.watch.close()
  for (const transfer of transfers) transfer.close()
  await simulation.end()
  return after.map((bytes, at) => bytes - before[at]!)
}

const topologyOf = (lab: PlannedLab) => parseLab('limits.json', labText(lab), { mode: 'sim' })

function explain(outline: Outline, samples: readonly Sample[], id: number): TcpLimit {
  const endAt = (node: string): ConnectionEntry[] =>
    samples.filter(one => one.type === 'connection').filter(one => one.node === node)
  return diagnoseLimit({
    own: endAt(`s${id}`),
    peer: endAt(`d${id}`),
    queues: samples.filter(one => one.type === 'queue'),
    outline,
  })
}

/** The bytes that a flow's programs can move in the measured time. A remedy that leaves no room need not be run. */
function mostBytesOf({ writes, reads }: PlannedFlow): number {
  return (Math.min(...[writes, reads].filter(bytes => bytes > 0)) * (UNTIL_MS - FROM_MS)) / TICK_MS
}

export interface JudgedFlow {
  readonly verdict: 'right' | 'wrong' | 'cannot tell'
  /** The cause whose remedy gains most; null if none gains 20 %. */
  readonly truth: PlannedCause | null
  /** The named links that the flow does not pass. */
  readonly strayLinks: readonly string[]
  readonly story: string
}

/** A named cause is right if its remedy gains at least 20 %, and at least half of what the best remedy gains. */
export async function judgeLab(seed: number, run = runLab): Promise<JudgedFlow[]> {
  const lab = drawLab(seed)
  const samples: Sample[] = []
  const usual = await run(lab, samples)
  const runs = new Map<string, number[]>()
  const outline = outlineOf(topologyOf(lab))
  const judged: JudgedFlow[] = []
  for (const flow of lab.flows) {
    const part = around(lab, flow)
    const at = part.flows.indexOf(flow)
    const bytes = Math.max(1, usual[flow.id]!)
    const gainWithout = async (cause: PlannedCause, links: readonly string[]): Promise<number> => {
      const cured = without(part, flow, cause, links)
      const key = JSON.stringify(cured)
      if (key === JSON.stringify(part) || mostBytesOf(cured.flows[at]!) < (1 + GAIN_MIN) * bytes) return 0
      if (!runs.has(key)) runs.set(key, await run(cured))
      return runs.get(key)![at]! / bytes - 1
    }
    const gains = new Map<PlannedCause, number>()
    for (const cause of CAUSES) gains.set(cause, await gainWithout(cause, ratedLinksOf(flow)))
    const best = Math.max(...gains.values())
    const { cause, links, text } = explain(outline, samples, flow.id)
    // The remedy for `rate` speeds up only the links that the explanation names.
    const gain = cause === 'rate' ? await gainWithout(cause, links) : (gains.get(cause as PlannedCause) ?? 0)
    const tried = [...gains].filter(([, one]) => one !== 0).map(([name, one]) => `${name} ${one.toFixed(2)}`)
    judged.push({
      verdict: cause === 'unknown' ? 'cannot tell' : gain >= Math.max(GAIN_MIN, best / 2) ? 'right' : 'wrong',
      truth: best < GAIN_MIN ? null : CAUSES.find(one => gains.get(one) === best)!,
      strayLinks: links.filter(name => !ratedLinksOf(flow).includes(name)),
      story: `seed ${seed}, flow ${flow.id}: ${cause} gains ${gain.toFixed(2)} (${tried.join(', ')}). ${text}`,
    })
  }
  return judged
}
