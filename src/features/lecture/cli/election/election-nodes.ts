/** Follows an election among running nodes by querying each node's control port. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import {
  ElectionV1Client,
  type ProgressReply,
  type Step,
} from '../../../../distributed/lecture/election/election-types.ts'
import { ELECTION_PORT } from '../../../../distributed/lecture/election/settings.ts'
import { formatStep, stepDocument } from '../../../../distributed/lecture/election/step-reports.ts'
import { ElectionTimeline } from '../../../../distributed/lecture/election/timeline.ts'
import { NO_MEMBER } from '../../../../distributed/lecture/election/votes.ts'
import { resolveNode } from '../../../../node/base/find-node.ts'
import { ControlClient } from '../../../../node/control/client.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_DONE, EXIT_FAILED } from '../../../../tools/cli/exit-codes.ts'
import { throughNode } from '../../../shared/cli/remote/node-calls.ts'

const WAIT_MS = 30_000
const POLL_MS = 100
/** Timeout in ms after which a node counts as stalled. */
const REPLY_TIMEOUT_MS = 1_000
/** Time in ms allowed for all members to learn the winner after it is elected. */
const PROPAGATION_MS = 2_000
const HINT = 'a node is a member if its file has services: {election: {members: {n1: ADDRESS, n2: ADDRESS}}}'

type Replies = ReadonlyMap<string, ProgressReply>

export async function electAmongNodes(invocation: Invocation): Promise<number> {
  const { args, out, host, signal } = invocation
  const path = resolveNode(args.required('WHERE'), host.env)
  const port = args.number('port') ?? ELECTION_PORT
  const memberAt = (socket: string): ElectionV1Client => {
    const service = { name: 'member of elections', port, hint: HINT, timeoutMs: () => REPLY_TIMEOUT_MS }
    return new ElectionV1Client(throughNode(new ControlClient(socket, REPLY_TIMEOUT_MS), service, signal))
  }
  const first = memberAt(path)
  const number = args.flag('last') ? null : await first.call()
  const { names, election } = await first.progress({ time: 0, after: Number.MAX_SAFE_INTEGER })
  if (number === null && election === 0)
    throw new StackError('ERR_NOT_FOUND', 'there was no election yet', { hint: 'begin one: without --last' })
  // The sockets of a lab's nodes are in the same directory.
  const sockets = names.map(name => [name, join(dirname(path), `${name}.sock`)] as const)
  const watch = new Watch(new Map(sockets.map(([name, socket]) => [name, [socket, memberAt(socket)]])))
  const wanted = number ?? election
  const steps: Step[] = []
  const replies = await watch.until(wanted, args.number('wait') ?? WAIT_MS, signal, step => {
    steps.push(step)
    out.line(formatStep(step, names))
  })
  return report(invocation, wanted, names, replies, steps)
}

class Watch {
  private readonly members: ReadonlyMap<string, readonly [socket: string, ElectionV1Client]>
  private readonly timeline = new ElectionTimeline()

  constructor(members: Watch['members']) {
    this.members = members
  }

  /** Polls until all responding members know the winner, or the time is over. @returns the last answers */
  async until(
    election: number,
    waitMs: number,
    signal: AbortSignal,
    onStep: (step: Step) => void,
  ): Promise<Replies> {
    let endsAt = performance.now() + waitMs
    for (let isWon = false; ;) {
      const replies = await this.poll()
      for (const step of this.timeline.merge(replies)) if (step.election === election) onStep(step)
      const all = [...replies.values()]
      const knows = (one: ProgressReply): boolean => one.election > election || one.winner !== NO_MEMBER
      const isKnown = all.some(one => one.election >= election && knows(one))
      if (isKnown && !isWon) endsAt = Math.min(endsAt, performance.now() + PROPAGATION_MS)
      isWon ||= isKnown
      const isFinished = all.length > 0 && all.every(one => one.election >= election && knows(one))
      const lateMs = performance.now() - endsAt
      // Keep polling while the timeline holds back its latest steps, which it does until the next round of queries.
      const isReported = !this.timeline.isWaiting || lateMs >= PROPAGATION_MS
      if (signal.aborted || ((isFinished || lateMs >= 0) && isReported)) return replies
      if (!isFinished) await delay(POLL_MS, undefined, { signal }).catch(() => {})
    }
  }

  private async poll(): Promise<Replies> {
    const request = this.timeline.beginQuery()
    const replies = new Map<string, ProgressReply>()
    await Promise.all(
      [...this.members].map(async ([name, [socket, member]]) => {
        if (!existsSync(socket)) return
        try {
          replies.set(name, await member.progress(request(name)))
        } catch {
          // The node is down or stalled. Continue with the others.
        }
      }),
    )
    return replies
  }
}

function report(
  { out }: Invocation,
  election: number,
  names: readonly string[],
  replies: Replies,
  steps: readonly Step[],
): number {
  const stateOf = (name: string): string => {
    const reply = replies.get(name)
    if (reply === undefined) return 'does not answer'
    return reply.election === election && reply.winner !== NO_MEMBER
      ? 'knows the winner'
      : 'does not know the winner'
  }
  const winners = [...replies.values()].filter(one => one.election === election && one.winner !== NO_MEMBER)
  const winner = names[winners[0]?.winner ?? NO_MEMBER] ?? null
  const members = names.map(name => ({ name, state: stateOf(name) }))
  const others = members.filter(({ state }) => state !== 'knows the winner')
  const lines = [
    out.style(
      'bold',
      `election ${election}: ${winner === null ? 'no member is elected' : `${winner} is elected`}`,
    ),
    ...others.map(({ name, state }) => `${name} ${state}`),
  ]
  out.report(
    { election, winner, members, steps: steps.map(step => stepDocument(step, names)) },
    lines.join('\n'),
  )
  if (winner !== null) return EXIT_DONE
  out.failed({ code: 'ERR_TIMED_OUT', message: 'no member was elected in time; the members keep trying' })
  return EXIT_FAILED
}
