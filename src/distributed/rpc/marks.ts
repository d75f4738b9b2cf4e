/** Marks of calls. A call's xid and program name its marks on both sides. */

import { type CallStep, callMarkName, type MarkWatcher } from '../../stack/base/mark.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import type { ClientCall } from './client/call.ts'
import type { RpcError } from './outcome.ts'
import { peerAddress } from './peer-address.ts'
import type { CallVerdict } from './server/session.ts'
import type { RpcProcedure } from './stub-types.ts'

type Procedure = Pick<RpcProcedure<unknown, unknown>, 'name' | 'program'>

/** Raft and elections by nomination. They call without pause, and mark their own steps. */
const QUIET_PROGRAMS: ReadonlySet<number> = new Set([544_239_106, 544_239_107])

const DUPLICATES: Partial<Record<CallVerdict, string>> = {
  answered: 'it repeats the answer',
  'in-progress': 'the first one still runs',
}

function markStep(
  watcher: MarkWatcher,
  { name, program }: Procedure,
  xid: number,
  step: {
    text: (call: string) => string
    name?: CallStep
    after?: CallStep | undefined
    unansweredBy?: string | undefined
  },
): void {
  if (QUIET_PROGRAMS.has(program)) return
  const number = (xid >>> 0).toString(16).padStart(8, '0')
  const { text, name: is, after, unansweredBy } = step
  watcher.mark({
    kind: 'call',
    text: text(`${name} ${number}`),
    ...(is && { name: callMarkName(is, `${program} ${number}`) }),
    ...(after && { because: [callMarkName(after, `${program} ${number}`)] }),
    ...(unansweredBy && { misses: unansweredBy }),
  })
}

/** Call it before the transmission is counted. */
export function markSent(
  watcher: MarkWatcher,
  { procedure, xid, transmissions }: ClientCall,
  peer: string,
): void {
  const server = peerAddress(peer)
  if (transmissions === 0)
    markStep(watcher, procedure, xid, { text: call => `calls ${call} at ${server}`, name: 'call' })
  else {
    const text = (call: string): string =>
      `sends ${call} again: no answer after ${counted(transmissions, 'transmission')}`
    markStep(watcher, procedure, xid, { text, name: 'call', after: 'call', unansweredBy: server })
  }
}

/** @param error - null if the call succeeded */
export function markEnded(
  watcher: MarkWatcher,
  ended: ClientCall,
  peer: string,
  error: RpcError | null,
): void {
  const { procedure, xid, transmissions } = ended
  if (error === null) {
    markStep(watcher, procedure, xid, { text: call => `has the answer to ${call}`, after: 'answer' })
    return
  }
  const isLate = error.code === 'ERR_TIMED_OUT'
  const reason = error.status ?? (isLate ? 'no answer came in time' : error.code)
  const effect = { answered: '', refused: ', and it has not run', unknown: ', and it may have run' }[
    error.outcome
  ]
  markStep(watcher, procedure, xid, {
    text: call => `fails to call ${call}: ${reason}${effect}`,
    after: transmissions > 0 ? 'call' : undefined,
    unansweredBy: isLate && peer.includes(':') ? peerAddress(peer) : undefined,
  })
}

export function markRun(watcher: MarkWatcher, procedure: Procedure, xid: number, peer: string): void {
  const text = (call: string): string => `takes ${call} from ${peerAddress(peer)} to run it`
  markStep(watcher, procedure, xid, { text, name: 'run', after: 'call' })
}

/** @param result - `ok`, a status, or the reason for shedding the call */
export function markReplied(watcher: MarkWatcher, procedure: Procedure, xid: number, result: string): void {
  const text = (call: string): string => `answers ${call}${result === 'ok' ? '' : ` with ${result}`}`
  markStep(watcher, procedure, xid, { text, name: 'answer', after: 'run' })
}

export function markDuplicate(
  watcher: MarkWatcher,
  procedure: Procedure,
  xid: number,
  verdict: CallVerdict,
): void {
  const text = (call: string): string =>
    `gets ${call} again, and does not run it: ${DUPLICATES[verdict] ?? 'it has no answer to repeat'}`
  markStep(watcher, procedure, xid, {
    text,
    after: 'call',
    ...(verdict === 'answered' && { name: 'answer' }),
  })
}
