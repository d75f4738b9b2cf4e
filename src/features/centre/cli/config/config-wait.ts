/** `--wait` of `putnext config`: follows a change until its nodes have it. */

import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../../stack/base/errors.ts'
import { printable } from '../../../../stack/base/text/printable.ts'
import { counted } from '../../../../stack/base/text/quantities.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import type { ChangeAnswer, NodeProgress } from '../../service/config/part.ts'
import { namesText } from '../../service/config/reach.ts'
import type { CentreCall } from '../call-centre.ts'
import { retryingCall } from '../retrying-call.ts'

const POLL_MS = 100
const TIMEOUT_MS = 120_000

export const nodesText = (count: number): string => counted(count, 'node')

const STATE_TEXTS: Readonly<Record<NodeProgress['state'], string>> = {
  applied: 'applied by',
  pending: 'waits for "putnext config restart" on',
  refused: 'refused by',
  behind: 'not applied in time by',
  absent: 'no return in time of',
}

const noAnswer = (): StackError =>
  new StackError('ERR_TIMED_OUT', 'the change is made, but no centre says which nodes have it', {
    hint: 'ask again with "putnext centre status"',
  })

export interface WaitOutcome {
  readonly nodes: readonly NodeProgress[]
  readonly lines: readonly string[]
  readonly isGood: boolean
}

/**
 * Waits for each node that the change reaches, also for an absent one: it may be restarting, or looking for a new centre.
 * After `config restart`, all nodes must return with nothing pending.
 */
export async function waitForNodes(
  { args, out, signal }: Invocation,
  call: CentreCall,
  { effects, restarted }: Pick<ChangeAnswer, 'effects' | 'restarted'>,
): Promise<WaitOutcome> {
  const names = [...effects.flatMap(({ nodes }) => nodes), ...restarted]
  const isRestart = restarted.length > 0
  const isPending = ({ state }: NodeProgress): boolean =>
    state === 'behind' || state === 'absent' || (isRestart && state === 'pending')
  const end = performance.now() + (args.number('timeout') ?? TIMEOUT_MS)
  const query = retryingCall(call)
  const latest = new Map<string, NodeProgress>()
  for (let open = names; open.length > 0; await delay(open.length > 0 ? POLL_MS : 0, undefined, { signal })) {
    const answer = await query<{ nodes: NodeProgress[] }>('config.progress', { nodes: open })
    if (answer === null) {
      if (performance.now() >= end) throw noAnswer()
      out.progress('waiting for a centre to answer')
      continue
    }
    const { nodes } = answer
    for (const node of nodes) latest.set(node.name, node)
    open = performance.now() < end ? nodes.filter(isPending).map(({ name }) => name) : []
    if (open.length > 0)
      out.progress(
        `${names.length - open.length} of ${nodesText(names.length)}; waiting for ${namesText(open)}`,
      )
  }
  out.progressDone()
  const nodes = [...latest.values()]
  const lines = Object.entries(STATE_TEXTS).flatMap(([state, text]) => {
    const found = nodes.filter(node => node.state === state)
    if (found.length === 0) return []
    const reason = found[0]!.reason === null ? '' : ` (${printable(found[0]!.reason)})`
    return `${text} ${nodesText(found.length)}: ${namesText(found.map(({ name }) => name))}${reason}`
  })
  return { nodes, lines, isGood: !nodes.some(node => node.state === 'refused' || isPending(node)) }
}
