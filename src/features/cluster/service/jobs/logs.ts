/** Answers questions for the output of tasks, from this node's disk or by asking the node that has it. */

import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { delay, type TimeSource } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { OUTPUT_LOST } from './job.ts'
import {
  type Start as JobStart,
  type OutputChunk,
  type OutputRequest,
  type ResourceOffer,
  STARTS,
  type StartOutputRequest,
  type StartsRequest,
  TaskState,
} from './jobs-types.ts'
import { WAIT_MS_MAX } from './limits.ts'
import type { Outputs } from './outputs.ts'
import type { JobPeers } from './peers.ts'
import { accepted } from './refusals.ts'
import type { JobView } from './view.ts'

const POLL_MS = 50
const NO_BYTES = new Uint8Array(0)

export class JobLogs {
  private readonly time: TimeSource
  private readonly node: string
  private readonly view: JobView
  private readonly outputs: Outputs
  private readonly peers: JobPeers

  /** @param node - this node's name */
  constructor(time: TimeSource, node: string, view: JobView, outputs: Outputs, peers: JobPeers) {
    this.time = time
    this.node = node
    this.view = view
    this.outputs = outputs
    this.peers = peers
  }

  async output(request: OutputRequest, context: RpcContext): Promise<OutputChunk> {
    const { id, task: index, waitMs } = request
    if (waitMs > 0) context.stepAside()
    // The caller may have seen a later start at another node.
    if (request.number === 0n || request.number > (this.view.stored(id)?.tasks[index]?.number ?? 0n))
      await this.view.find(id)
    for (let left = Math.min(waitMs, WAIT_MS_MAX); ; left -= POLL_MS) {
      const job = this.view.stored(id) ?? (await this.view.find(id)).job
      const task = job.tasks[index]
      if (task === undefined) throw new StackError('ERR_NOT_FOUND', `job ${id} has ${job.tasks.length} tasks`)
      const { number, node, state } = task
      const offset = request.number === number ? request.offset : 0
      const emptyChunk = { number, offset, bytes: NO_BYTES, isEnd: state === TaskState.ENDED }
      if (node !== '' && node !== this.node) {
        const chunk = await this.fromPeer(node, { ...request, waitMs: left })
        if (chunk !== null) return chunk
        // A follower waits for the next start. Any other caller would take an empty answer for the whole output.
        if (emptyChunk.isEnd || waitMs === 0)
          throw new StackError(
            'ERR_NOT_FOUND',
            `the output of job ${id} is on ${node}, which does not answer`,
            {
              hint: `the output is available again when ${node} is back`,
            },
          )
      }
      const outputChunk = node === this.node ? await this.readLocal(request, emptyChunk) : emptyChunk
      if (outputChunk.bytes.length > 0 || outputChunk.isEnd || left <= 0) return outputChunk
      await delay(this.time, POLL_MS)
    }
  }

  /** @returns null if the node does not answer */
  private async fromPeer(node: string, request: OutputRequest): Promise<OutputChunk | null> {
    const there = this.view.offers.get(node)
    const answer =
      there && (await this.peers.call(there, peer => peer.output(request)).catch(() => undefined))
    return answer === undefined ? null : accepted(answer).chunk
  }

  /** Reads from this node's disk. A task is reported as ended only after all its output is there. */
  private async readLocal(request: OutputRequest, emptyChunk: OutputChunk): Promise<OutputChunk> {
    const { id, task, stream, reader } = request
    const { number, offset, isEnd: hasEnded } = emptyChunk
    const start = { id, task, number }
    if (reader !== 0 && !hasEnded) this.outputs.recordReader(start, stream, reader, offset)
    const printed = await this.outputs.read(start, stream, offset).catch(error => {
      // The folder is missing until the task has begun.
      if (hasEnded || !(error instanceof StackError)) throw error
      return emptyChunk
    })
    // Once the task has ended, its result reports the loss. A follower waits for that.
    const cut = this.outputs.truncationOf(start, stream)
    if (cut !== null && !hasEnded && request.waitMs === 0 && printed.bytes.length === 0)
      throw new StackError('ERR_DAMAGED', `task ${task} of job ${id} on ${this.node}: ${OUTPUT_LOST}: ${cut}`)
    return { ...printed, number, isEnd: printed.isEnd && hasEnded }
  }

  async earlier({ id, isOwn }: StartsRequest): Promise<JobStart[]> {
    const { tasks } = (await this.view.find(Number(id))).job
    const { node } = this
    const found: JobStart[] = (await this.outputs.starts(Number(id)))
      .filter(({ task, number }) => tasks[task]?.number !== number)
      .map(({ task, number }) => ({ task, node, number }))
    if (isOwn) return found
    // Ignore a node that fails: it has died, or does not support this request.
    const ask = async (offer: ResourceOffer): Promise<readonly JobStart[]> =>
      accepted(await this.peers.call(offer, peer => peer.earlier({ id, isOwn: true }))).starts
    const others = await Promise.all(this.view.peerOffers.map(offer => ask(offer).catch(() => [])))
    return [...found, ...others.flat()]
      .sort((a, b) => a.task - b.task || (a.number < b.number ? -1 : 1))
      .slice(-STARTS)
  }

  async earlierOutput({ node, output }: StartOutputRequest): Promise<OutputChunk> {
    const { id, task, number, stream, offset } = output
    if (node === this.node)
      return { number, ...(await this.outputs.read({ id, task, number }, stream, offset)) }
    const there = this.view.offers.get(node)
    if (there === undefined) throw new StackError('ERR_NOT_FOUND', `${node} does not answer`)
    return accepted(await this.peers.call(there, peer => peer.earlierOutput({ node, output }))).chunk
  }
}
