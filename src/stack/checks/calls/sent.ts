/** The checks at a stream's head, and the errors of ownership. Every node loads this file, unlike `ownership.ts`. */

import { shown } from '../../base/user-code.ts'
import type { BlockOwner, Mblk } from '../../streams/mblk/mblk.ts'
import { lastPassed } from '../last-passed.ts'
import { type Call, misuse } from './misuse.ts'

const ONCE_RULE = 'A message is passed on, queued or freed exactly once'
const FREED_TEXT = `has been freed. ${ONCE_RULE}: add the missing "return", or use the result of a call such as pullupmsg`
export const PASSED_TEXT = `has been passed on. ${ONCE_RULE}: add the missing "return", or keep a dupmsg(mp) for later`
export const QUEUED_TEXT = `is on a queue. ${ONCE_RULE}: add the missing "return" after putq, or take it off with getq`
export const FOREIGN_TEXT = `belongs to another part of the stack. ${ONCE_RULE}: drop old references to it, or keep a dupmsg(mp)`
export const BORROWED_TEXT =
  'is only lent to you, and the stack frees it. To change it or pass it on, use a dupmsg or copymsg of it'
const BORROW_EXPIRED_TEXT =
  'was only lent to you, and has been freed since. To use it later, hold it with keep or dupmsg'

export function violation(call: Call, mp: Mblk, bp: Mblk, problem: string): Error {
  const subject = bp === mp ? 'the message' : 'a block of the message'
  return misuse(call, mp.dblk.arena, `${subject} ${problem}`, 'ERR_MODULE_FAULT')
}

export function notLiveError(call: Call, mp: Mblk, bp: Mblk): Error {
  if (bp?.live === false && bp.keeper === 'lent') return violation(call, mp, bp, BORROW_EXPIRED_TEXT)
  if (bp?.live === false) return violation(call, mp, bp, bp.keeper === 'passed' ? PASSED_TEXT : FREED_TEXT)
  if (bp !== mp) return violation(call, mp, mp, `has ${shown(bp)} as "cont", which must be a block or null`)
  const hint =
    mp === null ? '; a call returns null if it has no message or no memory, so check its result' : ''
  return misuse(call, null, `a message is needed, not ${shown(mp)}${hint}`)
}

/** Checks a message that is sent at a stream's head. Built-in code sends there too, so only certain mistakes count. */
export function checkSent(call: Call, mp: Mblk): void {
  if (!mp.live || mp.queued || mp.keeper !== null) checkMarks(call, mp)
}

function checkMarks(call: Call, mp: Mblk): void {
  if (mp.live !== true) throw notLiveError(call, mp, mp)
  const { running } = mp.dblk.arena
  if (running !== null && mp.giver === running && mp.keeper !== running && mp.keeper !== 'taken')
    throw violation(call, mp, mp, PASSED_TEXT)
  if (mp.queued) throw violation(call, mp, mp, QUEUED_TEXT)
}

/** Notes that a checked message leaves its holder. @param giver - null for a program */
export function transferOwnership(mp: Mblk, giver: BlockOwner | null): void {
  // The code that gets this message may change the previous one, as TCP does when it links the two.
  const { running } = mp.dblk.arena
  if (running !== null) lastPassed.check(running)
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) markPassed(bp, giver)
}

export function markPassed(bp: Mblk, giver: BlockOwner | null): void {
  bp.giver = giver
  bp.keeper = 'passed'
  bp.at = null
}
